/**
 * An approximate LRU map, bounded by entries and bytes. Entries move to the young generation when they are used. When
 * the young generation reaches half the capacity, it replaces the old generation.
 */
import type { ValueEncoding } from '../../core/register/state.js';

export interface CachedValue {
  /** The encoded value, or null if the key has no value. */
  readonly value: Uint8Array | null;
  readonly encoding: ValueEncoding;
  /** Undefined if the key never had a value. */
  readonly version: string | undefined;
  /** When the read or write that produced this entry started, on the monotonic clock. */
  readonly atMs: number;
  /** When the value's TTL ends, on the cluster's clock; undefined if it has none. */
  readonly expiresAtMs: number | undefined;
}

export interface CacheLimits {
  readonly maxEntries: number;
  readonly maxBytes: number;
}

/** The estimated memory overhead of an entry, excluding its key and value. */
const ENTRY_OVERHEAD_BYTES = 200;

class Generation {
  readonly entries = new Map<string, CachedValue>();
  bytes = 0;

  set(key: string, value: CachedValue): void {
    this.delete(key);
    this.entries.set(key, value);
    this.bytes += bytesOf(key, value);
  }

  delete(key: string): CachedValue | undefined {
    const value = this.entries.get(key);
    if (value === undefined) return undefined;
    this.entries.delete(key);
    this.bytes -= bytesOf(key, value);
    return value;
  }
}

export class CachedValues {
  readonly #entriesMax: number;
  readonly #bytesMax: number;
  #youngGeneration = new Generation();
  #oldGeneration = new Generation();
  /** The number of entries dropped because the cache was full. */
  evicted = 0;

  constructor({ maxEntries, maxBytes }: CacheLimits) {
    this.#entriesMax = Math.max(1, Math.floor(maxEntries / 2));
    this.#bytesMax = maxBytes / 2;
  }

  get size(): number {
    return this.#youngGeneration.entries.size + this.#oldGeneration.entries.size;
  }

  get bytes(): number {
    return this.#youngGeneration.bytes + this.#oldGeneration.bytes;
  }

  /** Returns the entry unless it has expired at `clusterMs`. */
  get(key: string, clusterMs: number): CachedValue | undefined {
    const young = this.#youngGeneration.entries.get(key);
    const value = young ?? this.#oldGeneration.entries.get(key);
    if (value === undefined) return undefined;
    if (value.expiresAtMs !== undefined && clusterMs >= value.expiresAtMs) {
      this.delete(key);
      return undefined;
    }
    if (young === undefined) this.set(key, value);
    return value;
  }

  /** Stores an entry, unless it is larger than half of `maxBytes`. */
  set(key: string, value: CachedValue): void {
    this.delete(key);
    const bytes = bytesOf(key, value);
    if (bytes > this.#bytesMax) {
      this.evicted += 1;
      return;
    }
    if (
      this.#youngGeneration.entries.size >= this.#entriesMax ||
      this.#youngGeneration.bytes + bytes > this.#bytesMax
    ) {
      this.evicted += this.#oldGeneration.entries.size;
      this.#oldGeneration = this.#youngGeneration;
      this.#youngGeneration = new Generation();
    }
    this.#youngGeneration.set(key, value);
  }

  /** Stores the result of a read, unless the cached entry comes from a request that started later. */
  renew(key: string, value: CachedValue): void {
    const held = this.#youngGeneration.entries.get(key) ?? this.#oldGeneration.entries.get(key);
    if (held === undefined || held.atMs <= value.atMs) this.set(key, value);
  }

  delete(key: string): void {
    this.#youngGeneration.delete(key);
    this.#oldGeneration.delete(key);
  }

  clear(): void {
    this.#youngGeneration = new Generation();
    this.#oldGeneration = new Generation();
  }
}

/** With a `maxAgeMs` of 0 no value is fresh, not even one of age 0. */
export function isFresh(ageMs: number, maxAgeMs: number): boolean {
  return maxAgeMs > 0 && ageMs <= maxAgeMs;
}

function bytesOf(key: string, { value }: CachedValue): number {
  return ENTRY_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
}
