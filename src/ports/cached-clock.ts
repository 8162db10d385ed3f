/** Caches the readings of any clock, because reading the time is a significant part of a cheap request's cost. */
import type { Micros } from '../core/register/ballot.js';
import type { Clock, Timer } from './clock.js';

/** How many times one reading is used before the clock is read again. This spans roughly ten microseconds of work. */
const USES_PER_READING = 32;

export class CachedClock implements Clock {
  /** The number of scheduled invalidations that have run. */
  turn = 0;
  /** The cached wall clock time, or 0 if it has not been read since the last refresh. */
  #wallClockMicros: Micros = 0;
  #monotonicMs = 0;
  #usesLeft = 0;
  #isInvalidationScheduled = false;

  /** @param schedule Schedules the invalidation of a reading. Default: at the end of the event loop iteration. */
  constructor(
    private readonly clock: Clock,
    private readonly schedule = (invalidate: () => void): void => clock.defer(invalidate),
  ) {}

  physicalMicros(): Micros {
    this.#consumeReading();
    if (this.#wallClockMicros === 0) this.#wallClockMicros = this.clock.physicalMicros();
    return this.#wallClockMicros;
  }

  monotonicMs(): number {
    this.#consumeReading();
    return this.#monotonicMs;
  }

  /** Refreshes the cache and returns the new monotonic time. */
  exactMonotonicMs(): number {
    this.#usesLeft = 0;
    return this.monotonicMs();
  }

  refresh(): void {
    this.#usesLeft = 0;
  }

  activeMs(): number {
    return this.clock.activeMs?.() ?? 0;
  }

  setTimer(delayMs: number, run: () => void): Timer {
    return this.clock.setTimer(delayMs, run);
  }

  defer(run: () => void): void {
    this.clock.defer(run);
  }

  #consumeReading(): void {
    if (this.#usesLeft === 0) this.#refresh();
    this.#usesLeft -= 1;
  }

  #refresh(): void {
    this.#wallClockMicros = 0;
    this.#monotonicMs = this.clock.monotonicMs();
    this.#usesLeft = USES_PER_READING;
    if (this.#isInvalidationScheduled) return;
    this.#isInvalidationScheduled = true;
    this.schedule(this.#invalidate);
  }

  readonly #invalidate = (): void => {
    this.#isInvalidationScheduled = false;
    this.#usesLeft = 0;
    this.turn += 1;
  };
}
