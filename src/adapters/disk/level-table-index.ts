/**
 * Finds the blocks of a LevelDB table that can hold a key, from verified copies of the table's index and Bloom filters.
 * LevelDB's table/block.cc, table/filter_block.cc and util/bloom.cc define the formats.
 */
import { KEY_TAG_BYTES } from './level-manifest.js';

/** A part of a table file. The size of a block excludes its trailer. */
export interface Extent {
  readonly offset: number;
  readonly size: number;
}

/** Set by the Node binding. */
const BLOOM_BITS_PER_KEY = 10;
const BLOOM_SEED = 0xbc9f1d34;
const BLOOM_MULTIPLIER = 0xc6a4a793;

/** Every entry of an index block is a restart point, so it has a complete key and its offset is listed at the end. */
export class TableIndex {
  readonly blockCount: number;
  readonly #restartsAt: number;
  /** The offset of the next number that {@link #varint} reads. */
  #at = 0;

  constructor(private readonly index: Buffer) {
    this.blockCount = index.readUInt32LE(index.length - 4);
    this.#restartsAt = index.length - 4 * (this.blockCount + 1);
  }

  /** Returns the first block that can hold `key` or a later key. */
  firstBlockFrom(key: Uint8Array): number {
    return Math.min(
      firstIndexWhere(this.blockCount, (block) => this.#compareToLimit(key, block) <= 0),
      this.blockCount - 1,
    );
  }

  /** Returns the last block, from `first` on, that can hold `key` or an earlier key. */
  lastBlockThrough(key: Uint8Array, first: number): number {
    const holdsLater = (step: number): boolean => this.#compareToLimit(key, first + step) < 0;
    return holdsLater(0) ? first : first + firstIndexWhere(this.blockCount - 1 - first, holdsLater);
  }

  extentOf(block: number): Extent {
    const keyBytes = this.#seekKey(block);
    this.#at += keyBytes;
    return { offset: this.#varint(), size: this.#varint() };
  }

  /** Yields the blocks from `first` through `last` that exist, in groups of at most `stepBytes` or of one block. */
  *extentsInSteps(first: number, last: number, stepBytes: number): Generator<Extent[]> {
    const step: Extent[] = [];
    for (let block = Math.max(0, first); block <= last && block < this.blockCount; block += 1) {
      const extent = this.extentOf(block);
      if (step.length > 0 && extent.offset + extent.size - step[0]!.offset > stepBytes) yield step.splice(0);
      step.push(extent);
    }
    if (step.length > 0) yield step;
  }

  /** A block's limit is at least its last key, and at most the first key of the next block. */
  #compareToLimit(key: Uint8Array, block: number): number {
    const keyBytes = this.#seekKey(block);
    return compareKeys(key, this.index, this.#at, this.#at + keyBytes - KEY_TAG_BYTES);
  }

  /** Moves to the key of an entry and returns its length. */
  #seekKey(block: number): number {
    // Skip the length of the shared prefix, which is 0.
    this.#at = this.index.readUInt32LE(this.#restartsAt + 4 * block) + 1;
    const keyBytes = this.#varint();
    this.#varint();
    return keyBytes;
  }

  #varint(): number {
    for (let value = 0, factor = 1; ; factor *= 128) {
      const byte = this.index[this.#at++]!;
      value += (byte & 127) * factor;
      if (byte < 128) return value;
    }
  }
}

/** A filter block: filters | offset of each filter 4 | offset of that list 4 | log2 of the file bytes per filter 1. */
export class TableFilters {
  readonly #listAt: number;

  constructor(readonly bytes: Buffer) {
    this.#listAt = bytes.readUInt32LE(bytes.length - 5);
  }

  /** An estimate of the number of entries in the table. */
  get keyCount(): number {
    return (8 * this.#listAt) / BLOOM_BITS_PER_KEY;
  }

  /** Whether the data block at this file offset may hold a key with this {@link bloomHash}. */
  mayHold(blockOffset: number, hash: number): boolean {
    const { offset, size } = this.#filterAt(this.#listEntryOf(blockOffset));
    // A filter ends with its number of probes.
    const [bits, probes] = [8 * (size - 1), this.bytes[offset + size - 1]!];
    const step = (hash >>> 17) | (hash << 15);
    for (let probe = 0; probe < probes; probe += 1) {
      const bit = ((hash + probe * step) >>> 0) % bits;
      if ((this.bytes[offset + (bit >>> 3)]! & (1 << (bit & 7))) === 0) return false;
    }
    return true;
  }

  /** Returns the parts of the filter block that LevelDB reads to probe a data block. */
  extentsFor(blockOffset: number): Extent[] {
    const offset = this.#listEntryOf(blockOffset);
    return [{ offset, size: 8 }, this.#filterAt(offset)];
  }

  #listEntryOf(blockOffset: number): number {
    return this.#listAt + 4 * (blockOffset >>> this.bytes[this.bytes.length - 1]!);
  }

  #filterAt(listEntry: number): Extent {
    const offset = this.bytes.readUInt32LE(listEntry);
    return { offset, size: this.bytes.readUInt32LE(listEntry + 4) - offset };
  }
}

/** The hash of LevelDB's util/hash.cc, with the seed of its Bloom filters. */
export function bloomHash(key: Buffer): number {
  const rest = key.length % 4;
  let hash = BLOOM_SEED ^ Math.imul(key.length, BLOOM_MULTIPLIER);
  for (let at = 0; at < key.length - rest; at += 4) {
    hash = Math.imul(hash + key.readInt32LE(at), BLOOM_MULTIPLIER);
    hash ^= hash >>> 16;
  }
  if (rest === 0) return hash >>> 0;
  hash = Math.imul(hash + key.readUIntLE(key.length - rest, rest), BLOOM_MULTIPLIER);
  return (hash ^ (hash >>> 24)) >>> 0;
}

/** Compares `key` with a part of `other`. For short keys this is faster than the native call of `Buffer.compare`. */
export function compareKeys(key: Uint8Array, other: Uint8Array, start = 0, end = other.length): number {
  const shared = Math.min(key.length, end - start);
  for (let at = 0; at < shared; at += 1) if (key[at] !== other[start + at]) return key[at]! - other[start + at]!;
  return key.length - (end - start);
}

/** Binary search. Returns `count` if no index matches. */
export function firstIndexWhere(count: number, matches: (index: number) => boolean): number {
  let low = 0;
  for (let high = count; low < high;) {
    const middle = (low + high) >>> 1;
    if (matches(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
