/**
 * Orders a session's write after the state that the session has seen of its key. A time in a token is the word of the
 * token's sender, so it never dates a write ahead of the cluster's time: later writes of other callers would lose to it.
 */
import { CLOCK_BOUND_MS } from '../../core/defaults.js';
import { FulcrumError } from '../../core/errors.js';
import type { Ballot } from '../../core/register/ballot.js';
import { pause } from '../calls/aborts.js';
import { captureOptions } from '../calls/copy-arguments.js';
import type { CallOptions } from '../calls/options.js';
import { signalOf } from '../calls/settings.js';
import type { SeenVersions } from './seen-versions.js';
import type { SessionReadDeps } from './session-read.js';

export class WriteOrder {
  constructor(
    private readonly deps: SessionReadDeps,
    private readonly seen: SeenVersions,
  ) {}

  mayDelay(key: string): boolean {
    return this.#leadMs(key) >= 0;
  }

  /**
   * Calls `send` with the ballot that the write must exceed: at once, or when the cluster's time has passed the token's.
   * A time beyond the allowed clock skew is ignored, and the write is then reported as superseded.
   */
  async after<Options extends CallOptions, Result>(
    key: string,
    options: Options,
    optionNames: object,
    send: (options: Options, above: Ballot | undefined) => Result | Promise<Result>,
  ): Promise<Result> {
    const { clock, dispatch, engine } = this.deps;
    const [leadMs, above] = [this.#leadMs(key), this.seen.of(key)?.accepted];
    if (leadMs < 0) return send(options, above);
    if (leadMs > CLOCK_BOUND_MS) return send(options, undefined);
    const [given, time] = [captureOptions(options, optionNames), this.seen.unconfirmedTimeOf(key)!];
    const signal = signalOf(given);
    const timeoutMs = Math.floor(dispatch.deadline(given) - engine.now() - leadMs);
    if (timeoutMs < 1) throw tokenAheadError(key, leadMs);
    await pause(clock, Math.ceil(leadMs), signal);
    // The timer may have fired slightly early.
    if (signal?.aborted !== true) engine.advancePast(time);
    return send({ ...given, timeoutMs }, above);
  }

  /** Returns how far the token's state of the key is ahead of the cluster's time. Negative if it is not. */
  #leadMs(key: string): number {
    const time = this.seen.unconfirmedTimeOf(key);
    return time === undefined ? -1 : time / 1_000 - this.deps.dispatch.clusterTimeMs();
  }
}

function tokenAheadError(key: string, leadMs: number): FulcrumError {
  const message =
    `the session token's state of ${JSON.stringify(key)} is ${Math.ceil(leadMs)} ms ahead of the cluster's time, and ` +
    'the write cannot wait that long. Nothing was sent. Send it again, or raise timeoutMs';
  return new FulcrumError({ code: 'TIMEOUT', message, definite: true, retryable: true });
}
