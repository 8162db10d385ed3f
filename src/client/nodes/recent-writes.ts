/** A fixed-size, approximate set of the keys that this client wrote recently. Hash collisions cause false positives. */
import { READ_FROM_PRIMARY_MS } from '../../core/defaults.js';
import { hashText } from '../../core/util/hash.js';

const HASH_BUCKETS = 16_384;

export class RecentWrites {
  /** The expiry time of each hash slot. Allocated on the first write. */
  #bucketExpiriesMs: Float64Array | undefined;
  #latestExpiryMs = -Infinity;

  add(key: string, nowMs: number): void {
    this.#bucketExpiriesMs ??= new Float64Array(HASH_BUCKETS);
    this.#bucketExpiriesMs[hashText(key) % HASH_BUCKETS] = this.#latestExpiryMs = nowMs + READ_FROM_PRIMARY_MS;
  }

  /** Returns whether the key may have been written recently. There are no false negatives. */
  has(key: string, nowMs: number): boolean {
    return nowMs < this.#latestExpiryMs && nowMs < this.#bucketExpiriesMs![hashText(key) % HASH_BUCKETS]!;
  }
}
