/**
 * Plans the passes of a background task over an index that is ordered by time. A pass normally reads only the entries
 * that became due since the last one. Starting at the beginning would read every entry that the task had to leave, and
 * would make LevelDB step over all deleted entries that it has not compacted yet.
 */
import type { Micros } from '../../core/register/ballot.js';
import type { RepairContext } from './context.js';

/** The time between passes over all due entries, which also limits the delay of a retry. */
const FULL_PASS_PERIOD_MS = 3_600_000;

/** The times of the entries to read. Both bounds are inclusive. */
export interface IndexPass {
  readonly from: Micros;
  readonly until: Micros;
  /** No earlier pass has covered this time or a later one. */
  readonly unseenFrom: Micros;
  /** True for the first pass, and then once per hour. */
  readonly isFull: boolean;
}

export class IndexPasses {
  #unseenFrom = 0;
  /** The time of the oldest entry to retry. */
  #retryFrom = Infinity;
  #retryAtMs = -Infinity;
  #fullPassAtMs = -Infinity;
  #isRetrying = false;
  #topology = '';

  /** @param retryMsPerEntry - How much each remaining entry delays the next retry. This limits the CPU share. */
  constructor(
    private readonly context: RepairContext,
    private readonly retryMsPerEntry: number,
  ) {}

  /** Plans a pass up to `until`, and calls `run` once the store has all entries that were added before. */
  begin(until: Micros, run: (pass: IndexPass) => void): void {
    const { clock, ring, links, replica, self } = this.context;
    const nowMs = clock.monotonicMs();
    const unseenFrom = this.#unseenFrom;
    // A change of the replicas or of their reachability may have removed the reason why entries were left.
    const topology = [ring.version, ...ring.othersThan(self.node).filter((peer) => links.reachable(peer))].join();
    const isFull = nowMs >= this.#fullPassAtMs;
    this.#isRetrying = isFull || nowMs >= this.#retryAtMs || topology !== this.#topology;
    this.#topology = topology;
    this.#unseenFrom = until + 1;
    let from = unseenFrom;
    if (this.#isRetrying) {
      from = isFull ? 0 : Math.min(from, this.#retryFrom);
      this.#retryFrom = Infinity;
      this.#retryAtMs = nowMs;
    }
    if (isFull) this.#fullPassAtMs = nowMs + FULL_PASS_PERIOD_MS;
    replica.whenWritten(() => run({ from, until, unseenFrom, isFull }));
  }

  /** Records that the running pass leaves an entry in the index, so that a later pass reads it again. */
  retry(time: Micros): void {
    this.#retryFrom = Math.min(this.#retryFrom, time);
    if (this.#isRetrying) this.#retryAtMs += this.retryMsPerEntry;
  }

  /** Records a new entry. Repair and rebalancing add entries at times that a pass has already covered. */
  added(time: Micros): void {
    if (time < this.#unseenFrom) this.#retryFrom = Math.min(this.#retryFrom, time);
  }
}
