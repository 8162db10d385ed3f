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

export interface Bounds {
  readonly maxEntries: number;
  readonly maxBytes: number;
}

/** The estimated memory overhead of an entry, excluding its key and value. */
const ENTRY_BYTES = 200;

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
  #young = new Generation();
  #old = new Generation();
  /** The number of entries dropped because the cache was full. */
  evicted = 0;

  constructor({ maxEntries, maxBytes }: Bounds) {
    this.#entriesMax = Math.max(1, Math.floor(maxEntries / 2));
    this.#bytesMax = maxBytes / 2;
  }

  get size(): number {
    return this.#young.entries.size + this.#old.entries.size;
  }

  get bytes(): number {
    return this.#young.bytes + this.#old.bytes;
  }

  /** Returns the entry unless it has expired at `clusterMs`. */
  get(key: string, clusterMs: number): CachedValue | undefined {
    const young = this.#young.entries.get(key);
    const value = young ?? this.#old.entries.get(key);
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
    if (this.#young.entries.size >= this.#entriesMax || this.#young.bytes + bytes > this.#bytesMax) {
      this.evicted += this.#old.entries.size;
      this.#old = this.#young;
      this.#young = new Generation();
    }
    this.#young.set(key, value);
  }

  /** Stores the result of a read, unless the cached entry comes from a request that started later. */
  renew(key: string, value: CachedValue): void {
    const held = this.#young.entries.get(key) ?? this.#old.entries.get(key);
    if (held === undefined || held.atMs <= value.atMs) this.set(key, value);
  }

  delete(key: string): void {
    this.#young.delete(key);
    this.#old.delete(key);
  }

  clear(): void {
    this.#young = new Generation();
    this.#old = new Generation();
  }
}

function bytesOf(key: string, { value }: CachedValue): number {
  return ENTRY_BYTES + key.length + (value?.length ?? 0);
}
