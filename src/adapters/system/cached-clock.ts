/**
 * Caches clock readings, which are a significant part of a cheap request's cost. The cache is refreshed for each event
 * loop callback and after a fixed number of uses.
 */
import type { Micros } from '../../core/register/ballot.js';
import type { Clock, Timer } from '../../ports/clock.js';

/**
 * How many times a cached clock reading is reused before the real clock is read again. This spans roughly ten
 * microseconds of work.
 */
const USES_OF_A_READING = 32;

const RESOLVED = Promise.resolve();

export class CachedClock implements Clock {
  /** The cached wall clock time, or 0 if it has not been read since the last refresh. */
  #physical: Micros = 0;
  #monotonicMs = 0;
  #usesLeft = 0;
  #isForgetting = false;

  constructor(private readonly clock: Clock) {}

  physicalMicros(): Micros {
    this.#use();
    if (this.#physical === 0) this.#physical = this.clock.physicalMicros();
    return this.#physical;
  }

  monotonicMs(): number {
    this.#use();
    return this.#monotonicMs;
  }

  setTimer(delayMs: number, run: () => void): Timer {
    return this.clock.setTimer(delayMs, run);
  }

  defer(run: () => void): void {
    this.clock.defer(run);
  }

  #use(): void {
    if (this.#usesLeft > 0) {
      this.#usesLeft -= 1;
      return;
    }
    this.#physical = 0;
    this.#monotonicMs = this.clock.monotonicMs();
    this.#usesLeft = USES_OF_A_READING;
    if (this.#isForgetting) return;
    this.#isForgetting = true;
    // Invalidate the cached time in a microtask, because setImmediate could cost an extra event loop iteration.
    void RESOLVED.then(this.#forget);
  }

  readonly #forget = (): void => {
    this.#isForgetting = false;
    this.#usesLeft = 0;
  };
}
