/** Sends the reads, conditional writes and outcome lookups that `client.update` needs. */
import type { Reservation } from '../../core/requests/reservation.js';
import type { Level } from '../../core/level.js';
import type { Mutation } from '../../core/register/operation.js';
import type { Version } from '../../core/register/version.js';
import type { Reply, ValueReply } from '../../core/requests/request.js';
import type { Clock } from '../../ports/clock.js';
import type { CursorSigner } from '../../ports/cursor-signer.js';
import type { Random } from '../../ports/random.js';
import type { EncodedValue, ValueCodec } from '../../ports/value-codec.js';
import type { Steps } from '../call.js';
import type { Dispatch } from '../calls/dispatch.js';
import type { WriteRef } from '../calls/resolve.js';
import { toMutateResult, type GetResult, type MutateResult } from '../results.js';
import type { Contention } from './contention.js';
import type { CallOptions } from '../calls/options.js';

export interface UpdateContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly codec: ValueCodec;
  readonly seal: CursorSigner;
  readonly dispatch: Dispatch;
  readonly contention: Contention;
}

/** A key's value and version. The value stays encoded, so that each update callback decodes its own copy. */
export interface EncodedReadResult extends Omit<GetResult, 'value'> {
  readonly encoded: EncodedValue | undefined;
}

/** Returns a random, well-formed version that matches no stored value. */
export function unusedVersion({ clock, random }: Pick<UpdateContext, 'clock' | 'random'>): Version {
  return {
    time: Math.max(1, Math.floor(clock.physicalMicros())),
    incarnation: random.hex64(),
    sub: 0xffff_ffff,
    index: 0,
  };
}

export function readEncoded(
  dispatch: Dispatch,
  key: string,
  options: CallOptions,
  { deadlineMs, steps }: { readonly deadlineMs: number; readonly steps?: Steps },
  reservation?: Reservation,
): Promise<EncodedReadResult> {
  return new Promise((resolve, reject) => {
    const onRead = ({ value: _decoded, ...read }: GetResult, reply: Reply): void => {
      const { value, encoding } = reply as ValueReply;
      resolve({ ...read, encoded: value === null ? undefined : { bytes: new Uint8Array(value), encoding } });
    };
    dispatch.get(
      key,
      { ...options, allowStale: false },
      deadlineMs,
      { resolve: onRead, reject, steps },
      { reservation },
    );
  });
}

interface Caller {
  readonly plan: { readonly key: string; readonly level: Level };
  readonly deadlineMs: number;
  readonly steps: Steps;
  readonly signal: AbortSignal | null;
}

/**
 * Sends requests shared by several `update` calls on one key. The requests time out at the latest of the calls'
 * deadlines.
 */
export class KeyRequests {
  readonly #key: string;
  readonly #level: Level;
  readonly #deadlineMs: number;
  readonly #steps: Steps;
  readonly #controller: AbortController | undefined;
  #observerReservation: Reservation | undefined;

  constructor(
    private readonly context: UpdateContext,
    callers: readonly Caller[],
  ) {
    const { plan, signal, steps } = callers[0]!;
    this.#steps = steps;
    this.#key = plan.key;
    this.#level = plan.level;
    this.#deadlineMs = callers.reduce((latest, { deadlineMs }) => Math.max(latest, deadlineMs), -Infinity);
    // An AbortController is expensive, so skip it for a single caller with no abort signal, which never cancels early.
    if (callers.length > 1 || signal !== null) this.#controller = new AbortController();
  }

  cancel(): void {
    this.#controller?.abort();
  }

  read(reservation?: Reservation): Promise<EncodedReadResult> {
    const options = { level: this.#level, signal: this.#controller?.signal };
    const call = { deadlineMs: this.#deadlineMs, steps: this.#steps };
    return readEncoded(this.context.dispatch, this.#key, options, call, reservation);
  }

  /**
   * Asks for early notice that the next write is committed. `onCommitted` may never be called. All later writes of this
   * object must carry the same mutation.
   */
  observe(onCommitted: (result: MutateResult) => void): void {
    const { dispatch, random } = this.context;
    const client = random.hex64();
    this.#observerReservation = { client, action: 'release' };
    dispatch.advise(this.#key, { client, action: 'observe' }, (reply) => {
      if (reply.kind === 'mutated' && reply.contended !== true) onCommitted(toMutateResult(this.#key, reply));
    });
  }

  write(mutation: Mutation, opId?: string): Promise<MutateResult> {
    const options = { level: this.#level, signal: this.#controller?.signal, opId };
    return new Promise((resolve, reject) => {
      const { dispatch, contention } = this.context;
      const written = (result: MutateResult, reply: Reply): void => {
        contention.report(this.#key, reply.kind === 'mutated' && reply.contended === true);
        resolve(result);
      };
      const [waiter, reservation] = [
        { resolve: written, reject, steps: this.#steps },
        this.#observerReservation ?? contention.reservation('release'),
      ];
      dispatch.mutate(this.#key, mutation, options, this.#deadlineMs, waiter, { reservation });
    });
  }

  /**
   * Looks up a write's outcome. A write that was not applied is blocked from applying later, and reported as
   * CONDITION_FAILED.
   */
  lookUp(writeRef: WriteRef, key = this.#key): ReturnType<Dispatch['lookUp']> {
    return this.context.dispatch.lookUp(
      key,
      writeRef,
      this.#level,
      { signal: this.#controller?.signal },
      this.#deadlineMs,
    );
  }
}
