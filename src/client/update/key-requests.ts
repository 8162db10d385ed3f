/** The requests that updates send. */
import type { Level } from '../../core/level.js';
import type { Mutation } from '../../core/register/operation.js';
import type { Version } from '../../core/register/version.js';
import type { ValueReply } from '../../core/request.js';
import type { Clock } from '../../ports/clock.js';
import type { CursorSigner } from '../../ports/cursor-signer.js';
import type { Random } from '../../ports/random.js';
import type { EncodedValue, ValueCodec } from '../../ports/value-codec.js';
import type { Dispatch } from '../calls/dispatch.js';
import type { WriteRef } from '../calls/resolve.js';
import type { GetResult, MutateResult } from '../results.js';

export interface UpdateContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly codec: ValueCodec;
  readonly seal: CursorSigner;
  readonly dispatch: Dispatch;
}

/** A state of the key. The value stays encoded, so that every function gets a copy of its own. */
export interface Snapshot extends Omit<GetResult, 'value'> {
  readonly encoded: EncodedValue | undefined;
}

/** Returns a unique, well-formed version that no stored value has: its incarnation belongs to no process. */
export function unusedVersion({ clock, random }: UpdateContext): Version {
  return {
    time: Math.max(1, Math.floor(clock.physicalMicros())),
    incarnation: random.hex64(),
    sub: 0xffff_ffff,
    index: 0,
  };
}

interface Caller {
  readonly plan: { readonly key: string; readonly level: Level };
  readonly deadlineMs: number;
  readonly signal: AbortSignal | null;
}

/** Requests on behalf of updates with the same key and level. They last until the latest deadline, or until cancelled. */
export class KeyRequests {
  readonly #key: string;
  readonly #level: Level;
  readonly #deadlineMs: number;
  readonly #controller: AbortController | undefined;

  constructor(
    private readonly dispatch: Dispatch,
    callers: readonly Caller[],
  ) {
    const { plan, signal } = callers[0]!;
    this.#key = plan.key;
    this.#level = plan.level;
    this.#deadlineMs = callers.reduce((latest, { deadlineMs }) => Math.max(latest, deadlineMs), -Infinity);
    // Signals are expensive, and a single caller without one ends only at the deadline of the request.
    if (callers.length > 1 || signal !== null) this.#controller = new AbortController();
  }

  cancel(): void {
    this.#controller?.abort();
  }

  read(): Promise<Snapshot> {
    return new Promise((resolve, reject) => {
      this.dispatch.get(this.#key, { level: this.#level, signal: this.#controller?.signal }, this.#deadlineMs, {
        resolve: ({ value: _decoded, ...read }, reply) => {
          const { value, encoding } = reply as ValueReply;
          resolve({ ...read, encoded: value === null ? undefined : { bytes: new Uint8Array(value), encoding } });
        },
        reject,
      });
    });
  }

  write(mutation: Mutation, opId?: string): Promise<MutateResult> {
    const options = { level: this.#level, signal: this.#controller?.signal, opId };
    return new Promise((resolve, reject) => {
      this.dispatch.mutate(this.#key, mutation, options, this.#deadlineMs, { resolve, reject });
    });
  }

  /** Returns the outcome of a write. A write that has not been applied is fenced, and reported as CONDITION_FAILED. */
  lookUp(sought: WriteRef, key = this.#key): ReturnType<Dispatch['look']> {
    return this.dispatch.look(key, sought, this.#level, { signal: this.#controller?.signal }, this.#deadlineMs);
  }
}
