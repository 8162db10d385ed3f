/** Notices writes that a transaction's function makes directly through the client, instead of through `tx`. */
import { FulcrumError } from '../../core/errors.js';
import type { Warn } from '../../core/options/warnings.js';
import type { CallStacks } from '../../ports/call-stacks.js';
import type { Clock } from '../../ports/clock.js';

/** Bounds the cost for a client that makes many unrelated writes while functions run. */
export const INSPECTIONS_PER_SECOND = 100;

const WARNING =
  "A transaction's function wrote through the client instead of `tx`. Such a write is not part of the transaction: " +
  'every attempt repeats it, and it stays if the transaction fails. Use `tx` or tx.collection(collection), or write ' +
  'after the transaction.';
const NO_EFFECT = /\b([Nn])othing was (?:written|changed|done|sent)(?: by this call)?/g;
const NO_EFFECT_OF_TX = '$1o write of `tx` was applied (writes made directly through the client are not undone)';

/** One per client. */
export class DirectWrites {
  /** The writes that the client has started while a function was running, including unrelated ones. */
  count = 0;
  #running = 0;
  #inspectionsLeft = 0;
  #refillAtMs = -Infinity;
  #hasWarned = false;

  constructor(
    private readonly stacks: CallStacks,
    private readonly clock: Clock,
    private readonly warn: Warn,
  ) {}

  /** Must be called on the stack of the code that asks for the write. */
  onWrite(): void {
    if (this.#running === 0) return;
    this.count += 1;
    if (this.#hasWarned || !this.#mayInspect() || !this.stacks.isMarked()) return;
    this.#hasWarned = true;
    this.warn('FULCRUM_WRITE_OUTSIDE_TRANSACTION', WARNING);
  }

  async run(task: () => unknown): Promise<unknown> {
    this.#running += 1;
    try {
      return await this.stacks.runMarked(task);
    } finally {
      this.#running -= 1;
    }
  }

  #mayInspect(): boolean {
    const nowMs = this.clock.monotonicMs();
    if (nowMs >= this.#refillAtMs) [this.#inspectionsLeft, this.#refillAtMs] = [INSPECTIONS_PER_SECOND, nowMs + 1_000];
    return this.#inspectionsLeft-- > 0;
  }
}

/** Runs the function of one call, and keeps the call's error true if the function may have written directly. */
export class WatchedFunction {
  #mayHaveWritten = false;
  /** Undefined between runs. */
  #countAtStart: number | undefined;
  #thrown: unknown;

  constructor(private readonly writes: DirectWrites) {}

  async run(task: () => unknown): Promise<unknown> {
    this.#countAtStart = this.writes.count;
    try {
      return await this.writes.run(task);
    } catch (error) {
      this.#thrown = error;
      throw error;
    } finally {
      this.#endRun();
    }
  }

  /** The function's own exception is returned unchanged. */
  qualify(error: unknown): unknown {
    this.#endRun();
    if (!this.#mayHaveWritten || error === this.#thrown || !(error instanceof FulcrumError)) return error;
    const message = error.message.replace(NO_EFFECT, NO_EFFECT_OF_TX);
    return message === error.message ? error : new FulcrumError({ ...error.toJSON(), message }, { cause: error.cause });
  }

  #endRun(): void {
    this.#mayHaveWritten ||= this.writes.count > (this.#countAtStart ?? Infinity);
    this.#countAtStart = undefined;
  }
}
