/**
 * Chooses between synchronous and thread pool reads of LevelDB. For cached data getSync takes 4 µs per key, against 30
 * µs for a thread pool call. Uncached data would block the event loop, so a call that exceeds its time budget finishes
 * in the thread pool, and the next calls start there.
 */
import type { LevelDatabase } from './level-database.js';

/** How long one call may block the event loop. Exceeding this indicates reads from disk. */
const SYNC_BUDGET_MS = 2;
const SYNC_KEYS_MAX = 128;
/** After a synchronous read blocks the event loop for too long, this many later reads use the thread pool instead. */
const ASYNC_READS_AFTER_STALL = 64;

type Values = (Uint8Array | undefined)[];

export class LevelReader {
  #asyncReadsLeft = 0;

  constructor(
    private readonly database: LevelDatabase,
    private readonly monotonicMs = () => performance.now(),
  ) {}

  /** Returns the keys' values in the given order. LevelDB errors propagate unchanged. */
  async read(keys: readonly string[]): Promise<Values> {
    const values = this.#asyncReadsLeft > 0 ? [] : this.#readSync(keys);
    if (this.#asyncReadsLeft > 0) this.#asyncReadsLeft -= 1;
    if (values.length === keys.length) return values;
    return values.concat(await this.database.getMany(keys.slice(values.length)));
  }

  /** Reads keys synchronously until the time budget is used. */
  #readSync(keys: readonly string[]): Values {
    const values: Values = [];
    const deadline = this.monotonicMs() + SYNC_BUDGET_MS;
    for (const key of keys.slice(0, SYNC_KEYS_MAX)) {
      values.push(this.database.getSync(key));
      if (this.monotonicMs() <= deadline) continue;
      this.#asyncReadsLeft = ASYNC_READS_AFTER_STALL;
      break;
    }
    return values;
  }
}
