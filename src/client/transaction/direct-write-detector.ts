/** Notices writes that a transaction's function makes directly through the client, instead of through `tx`. */
import { FulcrumError } from '../../core/errors.js';
import type { Warn } from '../../core/options/warnings.js';
import type { CallStacks } from '../../ports/call-stacks.js';
import type { Clock } from '../../ports/clock.js';

/**
 * Limits how often the call stack is inspected, because a client may make many unrelated writes while transaction
 * callbacks run.
 */
export const STACK_CHECKS_PER_SECOND = 100;

const DIRECT_WRITE_WARNING =
  "A transaction's function wrote through the client instead of `tx`. Such a write is not part of the transaction: " +
  'every attempt repeats it, and it stays if the transaction fails. Use `tx` or tx.collection(collection), or write ' +
  'after the transaction.';
const NOTHING_WRITTEN_PATTERN = /\b([Nn])othing was (?:written|changed|done|sent)(?: by this call)?/g;
const NOTHING_WRITTEN_REPLACEMENT =
  '$1o write of `tx` was applied (writes made directly through the client are not undone)';

/** One per client. */
export class DirectWriteDetector {
  /** The writes that the client has started while a function was running, including unrelated ones. */
  count = 0;
  #runningCallbackCount = 0;
  #stackChecksLeft = 0;
  #refillAtMs = -Infinity;
  #hasWarned = false;

  constructor(
    private readonly stacks: CallStacks,
    private readonly clock: Clock,
    private readonly warn: Warn,
  ) {}

  /** Must be called on the stack of the code that asks for the write. */
  onWrite(): void {
    if (this.#runningCallbackCount === 0) return;
    this.count += 1;
    if (this.#hasWarned || !this.#mayCheckStack() || !this.stacks.isMarked()) return;
    this.#hasWarned = true;
    this.warn('FULCRUM_WRITE_OUTSIDE_TRANSACTION', DIRECT_WRITE_WARNING);
  }

  async run(task: () => unknown): Promise<unknown> {
    this.#runningCallbackCount += 1;
    try {
      return await this.stacks.runMarked(task);
    } finally {
      this.#runningCallbackCount -= 1;
    }
  }

  #mayCheckStack(): boolean {
    const nowMs = this.clock.monotonicMs();
    if (nowMs >= this.#refillAtMs) [this.#stackChecksLeft, this.#refillAtMs] = [STACK_CHECKS_PER_SECOND, nowMs + 1_000];
    return this.#stackChecksLeft-- > 0;
  }
}

/**
 * Runs one transaction's callback. If the callback may have written outside the transaction, corrects error messages
 * that claim that nothing was written.
 */
export class MonitoredCallback {
  #mayHaveWritten = false;
  /** Undefined between runs. */
  #writeCountAtStart: number | undefined;
  #thrown: unknown;

  constructor(private readonly writes: DirectWriteDetector) {}

  async run(task: () => unknown): Promise<unknown> {
    this.#writeCountAtStart = this.writes.count;
    try {
      return await this.writes.run(task);
    } catch (error) {
      this.#thrown = error;
      throw error;
    } finally {
      this.#endRun();
    }
  }

  /**
   * Rewords an error that says "nothing was written" if the callback may have written outside the transaction. An
   * exception thrown by the callback is returned unchanged.
   */
  qualify(error: unknown): unknown {
    this.#endRun();
    if (!this.#mayHaveWritten || error === this.#thrown || !(error instanceof FulcrumError)) return error;
    const message = error.message.replace(NOTHING_WRITTEN_PATTERN, NOTHING_WRITTEN_REPLACEMENT);
    return message === error.message ? error : new FulcrumError({ ...error.toJSON(), message }, { cause: error.cause });
  }

  #endRun(): void {
    this.#mayHaveWritten ||= this.writes.count > (this.#writeCountAtStart ?? Infinity);
    this.#writeCountAtStart = undefined;
  }
}
