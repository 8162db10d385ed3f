import type { Micros } from '../../core/register/ballot.js';
import type { ClockFault } from '../../ports/chaos.js';
import type { Clock, Timer } from '../../ports/clock.js';

const MICROS_PER_MS = 1_000;
const MILLION = 1_000_000;

/** A clock with an injectable wall clock offset and drift. Monotonic time and timers are unaffected. */
export class SkewedClock implements Clock {
  #offsetMs = 0;
  #driftPpm = 0;
  /** When the drift started, on the monotonic clock. */
  #driftStartedAtMs = 0;

  constructor(private readonly real: Clock) {}

  get driftPpm(): number {
    return this.#driftPpm;
  }

  errorMs(): number {
    return this.#offsetMs + ((this.real.monotonicMs() - this.#driftStartedAtMs) * this.#driftPpm) / MILLION;
  }

  set({ offsetMs, driftPpm }: ClockFault): void {
    this.#offsetMs = offsetMs;
    this.#driftPpm = driftPpm;
    this.#driftStartedAtMs = this.real.monotonicMs();
  }

  physicalMicros(): Micros {
    return this.real.physicalMicros() + Math.round(this.errorMs() * MICROS_PER_MS);
  }

  monotonicMs(): number {
    return this.real.monotonicMs();
  }

  activeMs(): number {
    return this.real.activeMs?.() ?? 0;
  }

  setTimer(delayMs: number, run: () => void): Timer {
    return this.real.setTimer(delayMs, run);
  }

  refresh(): void {
    this.real.refresh?.();
  }

  defer(run: () => void): void {
    this.real.defer(run);
  }
}
