/**
 * Divides a sliding time window into a ring of slices. The caller stores the data; this class tracks the current slice
 * and calls `empty` for each slice that expires.
 */
export class SlidingWindow {
  readonly #sliceMs: number;
  readonly #sliceCount: number;
  readonly #clearSlice: (index: number) => void;
  #index = 0;
  #sliceEndMs = -Infinity;

  constructor(windowMs: number, count: number, empty: (index: number) => void) {
    this.#sliceMs = windowMs / count;
    this.#sliceCount = count;
    this.#clearSlice = empty;
  }

  /** Expires old slices and returns the current one's index. The index is unchanged if the clock goes back. */
  at(nowMs: number): number {
    if (nowMs >= this.#sliceEndMs) this.#advance(nowMs);
    return this.#index;
  }

  #advance(nowMs: number): void {
    const endMs = (Math.floor(nowMs / this.#sliceMs) + 1) * this.#sliceMs;
    const passed = Math.min(this.#sliceCount, Math.round((endMs - this.#sliceEndMs) / this.#sliceMs));
    for (let step = 0; step < passed; step += 1) {
      this.#index = (this.#index + 1) % this.#sliceCount;
      this.#clearSlice(this.#index);
    }
    this.#sliceEndMs = endMs;
  }
}
