/** A cached monotonic clock, refreshed in each event loop iteration and after a fixed number of uses. */
import type { Clock } from '../../ports/clock.js';

/** How many times one clock reading is reused. Reading the clock would otherwise dominate the cost of a cheap call. */
const USES_OF_A_READING = 32;

export class CachedClock {
  /** The number of event loop iterations in which the clock was used. */
  turn = 0;
  #nowMs = 0;
  #usesLeft = 0;

  constructor(private readonly clock: Clock) {}

  now(): number {
    if (this.#usesLeft === 0) {
      if (this.#nowMs === 0) this.clock.defer(this.#endTurn);
      this.#nowMs = this.clock.monotonicMs();
      this.#usesLeft = USES_OF_A_READING;
    }
    this.#usesLeft -= 1;
    return this.#nowMs;
  }

  /** Returns a fresh reading of the clock, bypassing the cached time. */
  exactNow(): number {
    this.#usesLeft = 0;
    return this.now();
  }

  readonly #endTurn = (): void => {
    this.#nowMs = 0;
    this.#usesLeft = 0;
    this.turn += 1;
  };
}
