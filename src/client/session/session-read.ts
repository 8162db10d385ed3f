/**
 * A monotonic read within a session. It starts as an ordinary read. If the reply is older than the state that the
 * session has seen, it polls all replicas until one catches up or the deadline passes.
 */
import { exponentialBackoffMs } from '../../core/util/backoff.js';
import { isNone } from '../../core/register/ballot.js';
import { FulcrumError } from '../../core/errors.js';
import type { Reply, ValueReply } from '../../core/requests/request.js';
import type { SeenKeyState } from '../../core/session/session-token.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Random } from '../../ports/random.js';
import { signalOf } from '../calls/settings.js';
import { captureOptions } from '../calls/copy-arguments.js';
import { GET, type GetOptions } from '../calls/options.js';
import type { AttemptChannel, Waiter } from '../call.js';
import type { Dispatch } from '../calls/dispatch.js';
import type { Engine } from '../calls/engine.js';
import type { GetResult } from '../results.js';
import { isAtLeastAsNew } from './seen-versions.js';

/** The bounds of the exponential backoff, with full jitter, between polls of one replica. */
const PAUSE_MIN_MS = 4;
const PAUSE_MAX_MS = 128;

export interface SessionReadDeps {
  readonly dispatch: Dispatch;
  readonly clock: Clock;
  readonly random: Random;
  readonly engine: Engine;
}

/** The result of the latest poll of one replica. */
type Finding = 'behind' | 'empty' | FulcrumError;

export class SessionRead {
  readonly #findings = new Map<string, Finding>();
  readonly #pauses = new Set<Timer>();
  /** Cancels the polls that are still in flight. */
  #end: AbortController | undefined;
  #isOver = false;
  readonly #options: GetOptions;

  /** @param waiter - receives the first reply that is at least as new as the session's state */
  constructor(
    private readonly deps: SessionReadDeps,
    private readonly key: string,
    options: GetOptions,
    private readonly deadlineMs: number,
    private readonly seenState: SeenKeyState | undefined,
    private readonly waiter: Waiter<GetResult>,
  ) {
    this.#options = captureOptions(options, GET);
  }

  start(): void {
    const first: Waiter<GetResult> = {
      resolve: (result, reply) => {
        if (this.#shows(reply as ValueReply)) this.waiter.resolve(result, reply);
        else this.#askAll();
      },
      reject: (error) => this.waiter.reject(error),
    };
    this.deps.dispatch.get(this.key, this.#options, this.deadlineMs, first, { after: this.seenState });
  }

  #shows(reply: ValueReply): boolean {
    return isAtLeastAsNew(this.seenState, reply);
  }

  #askAll(): void {
    const { clock } = this.deps;
    const signal = signalOf(this.#options);
    this.#end = new AbortController();
    if (signal !== undefined) this.#endWith(signal, this.#end);
    this.#pauses.add(clock.setTimer(Math.max(0, this.deadlineMs - clock.monotonicMs()), () => this.#giveUp()));
    const { nodes } = this.deps.engine;
    const replicas = nodes.ring.replicasOf(this.key);
    for (const { id, pipe } of nodes.members) if (pipe?.ready === true && replicas.includes(id)) this.#ask(pipe, 0);
  }

  #endWith(signal: AbortSignal, end: AbortController): void {
    const pass = (): void => end.abort(signal.reason);
    if (signal.aborted) pass();
    else signal.addEventListener('abort', pass, { once: true, signal: end.signal });
  }

  #ask(target: AttemptChannel, times: number): void {
    if (this.#isOver) return;
    const waiter: Waiter<GetResult> = {
      resolve: (result, reply) => this.#answered(target, times, result, reply),
      reject: (error) => {
        if (error.code === 'ABORTED') this.#finish(() => this.waiter.reject(error));
        else this.#again(target, times, error);
      },
    };
    const options = { ...this.#options, signal: this.#end!.signal };
    this.deps.dispatch.get(this.key, options, this.deadlineMs, waiter, { after: this.seenState, target });
  }

  #answered(target: AttemptChannel, times: number, result: GetResult, reply: Reply): void {
    const value = reply as ValueReply;
    if (this.#shows(value)) this.#finish(() => this.waiter.resolve(result, reply));
    else if (isNone(value.accepted) && this.#areAllEmpty(target))
      this.#finish(() => this.waiter.resolve(result, reply));
    else this.#again(target, times, isNone(value.accepted) ? 'empty' : 'behind');
  }

  /**
   * Returns whether no replica has a record: the key was deleted and its tombstone purged (docs/protocol.md rule 17).
   */
  #areAllEmpty(last: AttemptChannel): boolean {
    const empty = [...this.#findings].filter(([name, finding]) => finding === 'empty' && name !== last.name);
    return empty.length + 1 >= this.deps.engine.nodes.ring.replicasOf(this.key).length;
  }

  #again(target: AttemptChannel, times: number, finding: Finding): void {
    if (this.#isOver) return;
    this.#findings.set(target.name, finding);
    const { clock, random } = this.deps;
    const pauseMs = random.unit() * exponentialBackoffMs(times, PAUSE_MIN_MS, PAUSE_MAX_MS);
    const pause = clock.setTimer(pauseMs, () => {
      this.#pauses.delete(pause);
      this.#ask(target, times + 1);
    });
    this.#pauses.add(pause);
  }

  #giveUp(): void {
    this.#finish(() => this.waiter.reject(notCaughtUp(this.key, this.#findings)));
  }

  #finish(notify: () => void): void {
    if (this.#isOver) return;
    this.#isOver = true;
    for (const pause of this.#pauses) pause.cancel();
    this.#pauses.clear();
    notify();
    // Defer cancelling the polls, because this code runs inside the reply handler of one of them.
    this.deps.clock.defer(() => this.#end?.abort(new Error('the session read has ended')));
  }
}

function notCaughtUp(key: string, findings: ReadonlyMap<string, Finding>): FulcrumError {
  const [behind, missing]: [string[], string[]] = [[], []];
  for (const [name, finding] of findings) (finding instanceof FulcrumError ? missing : behind).push(name);
  const message =
    `no replica of ${JSON.stringify(key)} has caught up with this session; behind: ${listed(behind)}; ` +
    `without an answer: ${listed(missing)}. Replication is delayed, or a write at ONE lost to another write. ` +
    'Try again later, or accept an older value: call session.forget(key) or read outside the session';
  return new FulcrumError({
    code: 'UNAVAILABLE',
    message,
    definite: true,
    retryable: true,
    required: 1,
    received: 0,
    missing,
  });
}

function listed(names: readonly string[]): string {
  return names.length === 0 ? 'none' : names.join(', ');
}
