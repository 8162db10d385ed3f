/**
 * Tracks the keys that may have a value according to a history. If a scan omits such a key, the omission can be
 * recorded as a read that found no value.
 */
import { mayBeLockQueue } from '../../src/core/requests/lock-queue.js';
import { compareInScanOrder, isInRange, type KeyRange } from '../../src/core/scan/key-range.js';
import type { HistoryEvent } from '../history.js';
import { isTransactional } from '../checkers/operation.js';

export class ExpectedKeys {
  /** The keys that may have a value, each with the time of the last event that suggested so. */
  readonly #seenAtMs = new Map<string, number>();
  /** Keys with a last-writer-wins write, after which a read may not be linearizable (docs/protocol.md rule 12). */
  readonly #keysWithLwwWrites = new Set<string>();
  #eventsRead = 0;

  constructor(private readonly history: readonly HistoryEvent[]) {}

  /** Returns the keys of the range that may have a value, in scan order. Scans hide the wait queues of locks. */
  within(range: KeyRange): string[] {
    this.#readNewEvents();
    return [...this.#seenAtMs.keys()]
      .filter((key) => isInRange(key, range) && !mayBeLockQueue(key))
      .sort((a, b) => compareInScanOrder(range, a, b));
  }

  isLinearizable(key: string): boolean {
    this.#readNewEvents();
    return !this.#keysWithLwwWrites.has(key);
  }

  /**
   * Stops expecting a key that a scan begun at `sinceMs` omitted, until the key is written or found again. Otherwise
   * every scan would add a read of every deleted key to the history.
   */
  omitted(key: string, sinceMs: number): void {
    if ((this.#seenAtMs.get(key) ?? Infinity) < sinceMs) this.#seenAtMs.delete(key);
  }

  #readNewEvents(): void {
    for (; this.#eventsRead < this.history.length; this.#eventsRead += 1) {
      const { type, kind, key, value, time, receipt, items = [] } = this.history[this.#eventsRead]!;
      for (const item of items)
        if (typeof item.value === 'string' || item.by !== undefined) this.#seenAtMs.set(item.key, time);
      if (isTransactional({ kind })) continue;
      if (kind !== 'get' || (type === 'ok' && value !== null)) this.#seenAtMs.set(key, time);
      if (kind !== 'get' && type === 'ok' && receipt?.guarantee !== 'linearizable') this.#keysWithLwwWrites.add(key);
    }
  }
}
