/**
 * Records a coordinator's recently acknowledged writes, to measure stale reads. Memory is fixed: each key hashes to a
 * bucket that holds its last few writes, and a colliding key takes the bucket over.
 */
import type { Micros } from '../register/ballot.js';
import { hashText } from '../util/hash.js';
import type { Version } from '../register/version.js';

export interface AcknowledgedWrite {
  readonly version: Version;
  /** The time of the acknowledgement on the coordinator's clock. */
  readonly at: Micros;
}

const HASH_BUCKET_COUNT = 2 ** 14;
/** Acknowledged writes kept per key. */
export const ACKED_WRITES_PER_KEY = 8;

/** Field offsets of a write in a typed array, which avoids allocating an object for every write. */
const ACKED_AT_FIELD = 0;
const VERSION_TIME_FIELD = 1;
const VERSION_SUB_FIELD = 2;
const VERSION_INDEX_FIELD = 3;
const FIELDS_PER_WRITE = 4;

export class AcknowledgedWrites {
  /** Two words per bucket: a second hash of the key, and the key's write count. */
  readonly #bucketHeaders = new Uint32Array(HASH_BUCKET_COUNT * 2);
  /** One ring buffer of writes per bucket. */
  readonly #writeFields = new Float64Array(HASH_BUCKET_COUNT * ACKED_WRITES_PER_KEY * FIELDS_PER_WRITE);
  readonly #incarnations = new Array<string>(HASH_BUCKET_COUNT * ACKED_WRITES_PER_KEY);
  #writeSpacingMicros: Micros = 0;

  /**
   * Sets the round-trip time to the farthest peer. A peer's query about a read arrives half a round trip after that
   * read began. For a hot key, the few recorded writes are therefore spaced out to cover that period.
   */
  setRoundTrip(roundTripMs: number): void {
    this.#writeSpacingMicros = (roundTripMs * 1_000) / ACKED_WRITES_PER_KEY;
  }

  add(key: string, version: Version, at: Micros): void {
    const bucket = hashText(key) % HASH_BUCKET_COUNT;
    const mark = hashText(key, 1);
    const kept = this.#countAt(bucket, mark);
    const replacesNewest =
      kept >= ACKED_WRITES_PER_KEY &&
      Math.abs(this.#timeAt(bucket, kept - 1) - this.#timeAt(bucket, kept - 2)) < this.#writeSpacingMicros;
    const count = replacesNewest ? kept - 1 : kept;
    this.#bucketHeaders[bucket * 2] = mark;
    this.#bucketHeaders[bucket * 2 + 1] = count + 1;
    const index = (count % ACKED_WRITES_PER_KEY) * HASH_BUCKET_COUNT + bucket;
    this.#writeFields[index * FIELDS_PER_WRITE + ACKED_AT_FIELD] = at;
    this.#writeFields[index * FIELDS_PER_WRITE + VERSION_TIME_FIELD] = version.time;
    this.#writeFields[index * FIELDS_PER_WRITE + VERSION_SUB_FIELD] = version.sub;
    this.#writeFields[index * FIELDS_PER_WRITE + VERSION_INDEX_FIELD] = version.index;
    this.#incarnations[index] = version.incarnation;
  }

  /** Returns the key's recorded writes, unordered. */
  of(key: string): readonly AcknowledgedWrite[] {
    const bucket = hashText(key) % HASH_BUCKET_COUNT;
    const length = Math.min(this.#countAt(bucket, hashText(key, 1)), ACKED_WRITES_PER_KEY);
    return Array.from({ length }, (_, i) => {
      const index = i * HASH_BUCKET_COUNT + bucket;
      const field = (name: number): number => this.#writeFields[index * FIELDS_PER_WRITE + name]!;
      const incarnation = this.#incarnations[index]!;
      return {
        version: {
          time: field(VERSION_TIME_FIELD),
          incarnation,
          sub: field(VERSION_SUB_FIELD) >>> 0,
          index: field(VERSION_INDEX_FIELD) | 0,
        },
        at: field(ACKED_AT_FIELD),
      };
    });
  }

  #timeAt(bucket: number, index: number): Micros {
    return this.#writeFields[
      ((index % ACKED_WRITES_PER_KEY) * HASH_BUCKET_COUNT + bucket) * FIELDS_PER_WRITE + ACKED_AT_FIELD
    ]!;
  }

  #countAt(bucket: number, mark: number): number {
    return this.#bucketHeaders[bucket * 2] === mark ? this.#bucketHeaders[bucket * 2 + 1]! : 0;
  }
}
