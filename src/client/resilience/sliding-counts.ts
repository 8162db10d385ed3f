/** An array of counters over a sliding time window. */
import { SlidingWindow } from '../../core/sliding-window.js';

export class SlidingCounts {
  readonly #slices: SlidingWindow;
  readonly #bySlice: readonly Uint32Array[];
  readonly #totals: Uint32Array;

  constructor(windowMs: number, slices: number, things: number) {
    this.#totals = new Uint32Array(things);
    this.#bySlice = Array.from({ length: slices }, () => new Uint32Array(things));
    this.#slices = new SlidingWindow(windowMs, slices, (index) => this.#empty(this.#bySlice[index]!));
  }

  add(thing: number, nowMs: number): void {
    this.#bySlice[this.#slices.at(nowMs)]![thing]! += 1;
    this.#totals[thing]! += 1;
  }

  /** Returns the current totals. The array is not a copy, so later calls change it. */
  at(nowMs: number): Uint32Array {
    this.#slices.at(nowMs);
    return this.#totals;
  }

  #empty(counts: Uint32Array): void {
    for (let thing = 0; thing < counts.length; thing += 1) this.#totals[thing]! -= counts[thing]!;
    counts.fill(0);
  }
}
