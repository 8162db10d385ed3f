/**
 * Remembers roughly which keys were read lately, with one bit per key. It forgets them all once their records would
 * have filled the cache, because caching a key that returns less often would gain nothing.
 */
import { hashText } from '../../core/util/hash.js';

/** Approximate cache memory per record, without its value. */
const RECORD_BYTES = 128;
/** At most one key in this many is mistaken for a recent one. */
const BITS_PER_KEY = 8;
const WORDS_MAX = 2 ** 22;

export class RecentKeys {
  #bitset: Int32Array | undefined;
  #bytes = 0;

  constructor(private readonly cacheBytesMax: number) {}

  has(key: string): boolean {
    if (this.#bitset === undefined) return false;
    const hash = hashText(key);
    return (this.#bitset[(hash >>> 5) % this.#bitset.length]! & (1 << (hash & 31))) !== 0;
  }

  add(key: string, valueBytes: number): void {
    const bits = (BITS_PER_KEY * this.cacheBytesMax) / RECORD_BYTES;
    this.#bitset ??= new Int32Array(Math.min(1 + Math.floor(bits / 32), WORDS_MAX));
    if (this.#bytes > this.cacheBytesMax) {
      this.#bitset.fill(0);
      this.#bytes = 0;
    }
    this.#bytes += RECORD_BYTES + valueBytes;
    const hash = hashText(key);
    this.#bitset[(hash >>> 5) % this.#bitset.length]! |= 1 << (hash & 31);
  }
}
