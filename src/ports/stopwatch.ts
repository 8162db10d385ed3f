import type { Clock } from './clock.js';

/**
 * Measures an upper bound of the elapsed time. It reads both clocks, because the monotonic clock stops while the machine
 * is suspended, and the wall clock may be set back.
 */
export class Stopwatch {
  readonly #monotonicMs: number;
  readonly #wallMs: number;

  constructor(private readonly clock: Clock) {
    this.#monotonicMs = clock.monotonicMs();
    this.#wallMs = clock.physicalMicros() / 1_000;
  }

  get elapsedMs(): number {
    return Math.max(this.clock.monotonicMs() - this.#monotonicMs, this.clock.physicalMicros() / 1_000 - this.#wallMs);
  }
}
