// Imported because the global `performance` calls a getter on every access.
import { performance } from 'node:perf_hooks';
import type { Micros } from '../../core/register/ballot.js';
import type { Clock, Timer } from '../../ports/clock.js';
import { setRealImmediate, setRealTimer } from './real-timers.js';

const MICROS_PER_MS = 1_000;

/**
 * The real wall and monotonic clocks.
 *
 * Timers keep the process alive, because a client that is waiting to reconnect still has pending calls. Components must
 * cancel their timers when they close.
 */
class SystemClock implements Clock {
  /** Offset from the monotonic clock to the wall clock, in microseconds. */
  #offset = Date.now() * MICROS_PER_MS - performance.now() * MICROS_PER_MS;

  /**
   * Returns Date.now() with the sub-millisecond part taken from the monotonic clock. Unlike performance.timeOrigin,
   * this follows adjustments of the system clock.
   */
  physicalMicros(): Micros {
    const wall = Date.now() * MICROS_PER_MS;
    const monotonic = performance.now() * MICROS_PER_MS;
    const estimate = Math.floor(monotonic + this.#offset);
    const micros = Math.min(Math.max(estimate, wall), wall + MICROS_PER_MS - 1);
    if (micros !== estimate) this.#offset = micros - monotonic;
    return micros;
  }

  monotonicMs(): number {
    return performance.now();
  }

  activeMs(): number {
    return performance.eventLoopUtilization().active;
  }

  setTimer(delayMs: number, run: () => void): Timer {
    return setRealTimer(delayMs, run);
  }

  defer(run: () => void): void {
    setRealImmediate(run);
  }
}

export const systemClock: Clock = new SystemClock();
