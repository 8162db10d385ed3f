/**
 * The machine's clocks as a busy node reads them: anew whenever the event loop calls it, and every few uses within one
 * such call. Each request asks for the time several times, and reading a clock is a good part of a cheap one.
 */
import type { Micros } from '../../core/register/ballot.js';
import type { Clock, Timer } from '../../ports/clock.js';

/** How many uses one reading serves within a call: some ten microseconds of work. */
const USES_OF_A_READING = 32;

const RESOLVED = Promise.resolve();

export class BusyClock implements Clock {
  /** 0: nobody has asked since the monotonic clock was read. */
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
    // A microtask, since what is deferred while deferred work runs costs the event loop a round of its own.
    void RESOLVED.then(this.#forget);
  }

  readonly #forget = (): void => {
    this.#isForgetting = false;
    this.#usesLeft = 0;
  };
}
