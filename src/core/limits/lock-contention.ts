/**
 * Finds the commits that will wait for the lock of an earlier one, so that they can queue apart (property 3). Checked
 * keys do not count, because a commit whose check has become stale fails without a long wait.
 */
import type { TransactionItem } from '../register/transaction.js';

export class LockContention {
  /** How many unfinished commits write each key without a check. */
  readonly #writers = new Map<string, number>();

  /** Returns whether the commit shares such a key with an unfinished one. Call `ended` once it has ended. */
  started(items: readonly TransactionItem[]): boolean {
    return this.#count(items, 1) > 1;
  }

  ended(items: readonly TransactionItem[]): void {
    this.#count(items, -1);
  }

  /** Returns the highest of the new counts. */
  #count(items: readonly TransactionItem[], change: number): number {
    let highest = 0;
    for (const { key, expect, write } of items) {
      if (write === null || expect !== null) continue;
      const count = (this.#writers.get(key) ?? 0) + change;
      if (count === 0) this.#writers.delete(key);
      else this.#writers.set(key, count);
      highest = Math.max(highest, count);
    }
    return highest;
  }
}
