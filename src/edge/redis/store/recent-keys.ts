/** A set whose keys expire after one second, long enough for a write to arrive at every reachable replica. */
import { SUSPECT_AFTER_MS } from '../../../core/defaults.js';
import type { Clock } from '../../../ports/clock.js';

export class RecentKeys {
  readonly #clock: Clock;
  /** Monotonic expiry time per key, earliest first. */
  readonly #expiryTimesMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(key: string): void {
    const nowMs = this.#clock.monotonicMs();
    this.#expiryTimesMs.delete(key);
    this.#expiryTimesMs.set(key, nowMs + SUSPECT_AFTER_MS);
    for (const [oldest, untilMs] of this.#expiryTimesMs) {
      if (untilMs > nowMs) return;
      this.#expiryTimesMs.delete(oldest);
    }
  }

  delete(key: string): void {
    this.#expiryTimesMs.delete(key);
  }

  has(key: string): boolean {
    const untilMs = this.#expiryTimesMs.get(key);
    return untilMs !== undefined && untilMs > this.#clock.monotonicMs();
  }
}
