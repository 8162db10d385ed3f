/** Estimates Cassandra's clock as the last reported server time plus the local time elapsed since. */
import type { Micros } from '../../core/register/ballot.js';
import type { Clock } from '../../ports/clock.js';

export class ServerClock {
  #ahead: Micros = 0;

  constructor(private readonly clock: Clock) {}

  /** Records a server time in milliseconds. The estimate lags by however long the response was delayed. */
  observe(now: unknown): void {
    if (typeof now === 'bigint') this.#ahead = Number(now) * 1_000 - this.clock.physicalMicros();
  }

  now(): Micros {
    return this.clock.physicalMicros() + this.#ahead;
  }
}
