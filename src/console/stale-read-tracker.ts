/**
 * Detects stale reads by tracking the load generator's acknowledged writes. Each key has at most one write in flight,
 * so the sequence numbers stored in its values reflect the write order.
 */
import type { Lag } from './level-stats.js';

/** Maximum number of acknowledged writes tracked per key. */
const TRACKED_WRITES_MAX = 64;

interface AcknowledgedWrite {
  readonly number: number;
  readonly atMs: number;
}

interface KeyWrites {
  lastNumber: number;
  isBeingWritten: boolean;
  /** The key's acknowledged writes, oldest first. */
  readonly acknowledged: AcknowledgedWrite[];
}

export class StaleReadTracker {
  readonly #writesByKey = new Map<string, KeyWrites>();

  /** Returns the next sequence number, or undefined if a write to the key is already in flight. */
  beginWrite(key: string): number | undefined {
    const page = this.#writesOf(key);
    if (page.isBeingWritten) return undefined;
    page.isBeingWritten = true;
    page.lastNumber += 1;
    return page.lastNumber;
  }

  /** Records the end of a write. `isAcknowledged` is false if the write failed or its outcome is unknown. */
  endWrite(key: string, number: number, isAcknowledged: boolean, nowMs: number): void {
    const page = this.#writesOf(key);
    page.isBeingWritten = false;
    if (!isAcknowledged) return;
    page.acknowledged.push({ number, atMs: nowMs });
    if (page.acknowledged.length > TRACKED_WRITES_MAX) page.acknowledged.shift();
  }

  /** Returns the highest acknowledged sequence number, or 0. A later read that returns less is stale. */
  newest(key: string): number {
    return this.#writesByKey.get(key)?.acknowledged.at(-1)?.number ?? 0;
  }

  /**
   * Returns how far behind a read was, in versions and milliseconds, or undefined if it was not stale. `shown` is the
   * sequence number that the read returned, and `newest` the highest one acknowledged before the read began.
   */
  lagOf(key: string, shown: number, newest: number, beganMs: number): Lag | undefined {
    if (shown >= newest) return undefined;
    const missed = this.#writesOf(key).acknowledged.filter(({ number }) => number > shown && number <= newest);
    const first = missed[0];
    return { versions: missed.length, ms: first === undefined ? 0 : Math.max(0, beganMs - first.atMs) };
  }

  #writesOf(key: string): KeyWrites {
    let page = this.#writesByKey.get(key);
    if (page === undefined) {
      page = { lastNumber: 0, isBeingWritten: false, acknowledged: [] };
      this.#writesByKey.set(key, page);
    }
    return page;
  }
}
