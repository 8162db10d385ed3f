/**
 * A client's copy of the index directory. Maintenance writes each change to every replica and then waits for longer
 * than the lease, so a copy read from one replica is safe to use until its lease ends.
 */
import { CONNECT_TIMEOUT_MS } from '../../core/defaults.js';
import type { Clock } from '../../ports/clock.js';
import type { CqlSession } from './cql.js';
import { singleSegmentDirectory, SCHEMA_1_SEGMENT_ID } from './index-directory.js';
import { READ_DIRECTORY_REVISION, READ_FORMAT, readDirectory, type StoredDirectory } from './index-tables.js';

/** The part of the lease after which a request renews it in the background. */
const RENEW_AFTER_FRACTION = 2 / 3;

interface Lease extends StoredDirectory {
  /** Both clocks at the start of the read. The monotonic one stops while the machine is suspended. */
  readonly monotonicMs: number;
  readonly physicalMs: number;
}

export class DirectoryLease {
  #currentLease: Lease | undefined;
  #renewal: Promise<void> | undefined;

  /** @param buckets - the bucket count if the keyspace had schema 1 when the client connected */
  constructor(
    private readonly cql: CqlSession,
    private readonly clock: Clock,
    private buckets: number | undefined,
  ) {}

  /**
   * Returns the current lease, renewing it first if it has expired. If the renewal is slow, the new lease may already
   * have expired too.
   */
  async current(timeoutMs: number): Promise<Lease> {
    const used = this.#currentLease === undefined ? 1 : this.#elapsedFraction(this.#currentLease);
    if (used < RENEW_AFTER_FRACTION) return this.#currentLease!;
    // Other requests share the renewal, so it must not fail because this one has little time left.
    this.#renewal ??= this.#renew(Math.max(timeoutMs, CONNECT_TIMEOUT_MS)).finally(() => (this.#renewal = undefined));
    if (used >= 1) await this.#renewal;
    // Ignore a failed background renewal. Once the lease expires, a request awaits the renewal and receives any error.
    else this.#renewal.catch(() => undefined);
    return this.#currentLease!;
  }

  isValid(lease: Lease): boolean {
    return this.#elapsedFraction(lease) < 1;
  }

  #elapsedFraction({ monotonicMs, physicalMs, directory }: Lease): number {
    const { clock } = this;
    return Math.max(clock.monotonicMs() - monotonicMs, clock.physicalMicros() / 1_000 - physicalMs) / directory.leaseMs;
  }

  async #renew(timeoutMs: number): Promise<void> {
    const started = { monotonicMs: this.clock.monotonicMs(), physicalMs: this.clock.physicalMicros() / 1_000 };
    const { revision, directory } = await this.#read(timeoutMs);
    this.#currentLease = { revision, directory, ...started };
  }

  async #read(timeoutMs: number): Promise<StoredDirectory> {
    const { cql, buckets } = this;
    if (buckets !== undefined) {
      const { rows } = await cql.run(READ_FORMAT, [], 'ONE', timeoutMs);
      if (rows[0]?.['value'] !== '2')
        return {
          revision: 0,
          directory: singleSegmentDirectory({ id: SCHEMA_1_SEGMENT_ID, from: '', buckets }, Infinity),
        };
      this.buckets = undefined;
    }
    const held = this.#currentLease;
    if (held !== undefined) {
      const { rows } = await cql.run(READ_DIRECTORY_REVISION, [], 'ONE', timeoutMs);
      if (rows[0]?.['revision'] === held.revision) return held;
    }
    return readDirectory(cql, 'ONE', timeoutMs);
  }
}
