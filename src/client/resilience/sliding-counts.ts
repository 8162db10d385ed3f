/** An array of counters over a sliding time window. */
import { SlidingWindow } from '../../core/util/sliding-window.js';

export class SlidingCounts {
  readonly #slices: SlidingWindow;
  readonly #countsBySlice: readonly Uint32Array[];
  readonly #totals: Uint32Array;

  constructor(windowMs: number, slices: number, counters: number) {
    this.#totals = new Uint32Array(counters);
    this.#countsBySlice = Array.from({ length: slices }, () => new Uint32Array(counters));
    this.#slices = new SlidingWindow(windowMs, slices, (index) => this.#clearSlice(this.#countsBySlice[index]!));
  }

  add(counter: number, nowMs: number): void {
    this.#countsBySlice[this.#slices.at(nowMs)]![counter]! += 1;
    this.#totals[counter]! += 1;
  }

  /** Returns the current totals. The array is not a copy, so later calls change it. */
  at(nowMs: number): Uint32Array {
    this.#slices.at(nowMs);
    return this.#totals;
  }

  #clearSlice(counts: Uint32Array): void {
    for (let counter = 0; counter < counts.length; counter += 1) this.#totals[counter]! -= counts[counter]!;
    counts.fill(0);
  }
}
