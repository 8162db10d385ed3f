/**
 * Estimates Cassandra's clock, from which last-writer-wins writes take their timestamps.
 *
 * A response proves only that the server read its clock between the request and the response. The estimate starts at
 * this machine's wall clock and moves only as far as a response requires, so a delayed response cannot set it back.
 */
import type { Micros } from '../../core/register/ballot.js';
import type { Clock } from '../../ports/clock.js';
import type { CqlSession } from './cql.js';
import { READ_CLOCK } from './schema.js';

const MICROS_PER_MS = 1_000;
/** The age at which the estimate is checked again, which limits drift for a client that only writes. */
const FRESH_FOR_MS = 1_000;
/** A new session takes several readings, because the first responses are slow and each is rounded to a millisecond. */
const CALIBRATION = { readingsMin: 2, readingsMax: 8, budgetMs: 50 };

export class ServerClock {
  /** The server's clock minus the local monotonic clock. */
  #offsetMicros: number;
  #lastCheckedAtMs = -Infinity;

  constructor(private readonly clock: Clock) {
    this.#offsetMicros = clock.physicalMicros() - clock.monotonicMs() * MICROS_PER_MS;
  }

  /** Records `now`, the server's time in whole milliseconds, from the response to a request sent at `sentMs`. */
  observe(now: unknown, sentMs: number): void {
    if (typeof now !== 'bigint') return;
    this.#lastCheckedAtMs = this.clock.monotonicMs();
    const lowest = (Number(now) - this.#lastCheckedAtMs) * MICROS_PER_MS;
    const highest = (Number(now) + 1 - sentMs) * MICROS_PER_MS;
    this.#offsetMicros = Math.min(Math.max(this.#offsetMicros, lowest), highest);
  }

  now(): Micros {
    return Math.round(this.clock.monotonicMs() * MICROS_PER_MS + this.#offsetMicros);
  }

  /** Reads the server's clock once. Rejects if no Cassandra node responds. */
  async check(cql: CqlSession, timeoutMs: number): Promise<void> {
    const sentMs = (this.#lastCheckedAtMs = this.clock.monotonicMs());
    const { rows } = await cql.run(READ_CLOCK, [], 'ONE', timeoutMs);
    this.observe(rows[0]?.['now'], sentMs);
  }

  /** Starts a background check if there has been no recent one. */
  keepFresh(cql: CqlSession): void {
    if (this.clock.monotonicMs() - this.#lastCheckedAtMs < FRESH_FOR_MS) return;
    this.check(cql, FRESH_FOR_MS).catch(() => undefined);
  }

  /** Corrects the estimate before the first write. */
  async calibrate(cql: CqlSession, timeoutMs: number): Promise<void> {
    const { readingsMin, readingsMax, budgetMs } = CALIBRATION;
    const untilMs = this.clock.monotonicMs() + budgetMs;
    for (let taken = 0; taken < readingsMax; taken += 1) {
      if (taken >= readingsMin && this.clock.monotonicMs() > untilMs) return;
      await this.check(cql, timeoutMs);
    }
  }
}
