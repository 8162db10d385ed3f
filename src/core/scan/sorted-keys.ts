/**
 * A set of keys that can be listed in order. `add` only appends the key to a queue. Queued keys are inserted into the
 * sorted list when a range is requested, so writes cost almost nothing unless there are scans.
 */
import { compareKeys, type KeyRange } from './key-range.js';

/** A chunk is halved at this length, which bounds the cost of one insertion. */
const CHUNK_KEYS_MAX = 256;

export class SortedKeys {
  /** The sorted list of keys, split into non-empty chunks that do not overlap. */
  readonly #chunks: string[][] = [];
  #unsortedKeys: string[] = [];
  #nextUnsortedIndex = 0;

  /** The number of keys that `sort` has yet to process. */
  get unsorted(): number {
    return this.#unsortedKeys.length - this.#nextUnsortedIndex;
  }

  add(key: string): void {
    this.#unsortedKeys.push(key);
  }

  /** Moves up to `count` keys from the queue into the sorted list. */
  sort(count: number): void {
    if (this.unsorted === 0) return;
    const end = Math.min(this.#unsortedKeys.length, this.#nextUnsortedIndex + count);
    for (; this.#nextUnsortedIndex < end; this.#nextUnsortedIndex += 1)
      this.insert(this.#unsortedKeys[this.#nextUnsortedIndex]!);
    if (this.unsorted > 0) return;
    this.#unsortedKeys = [];
    this.#nextUnsortedIndex = 0;
  }

  /** Returns the first `limit` keys of the range in scan order, after moving all queued keys into the sorted list. */
  within(range: KeyRange, limit: number): string[] {
    this.sort(Infinity);
    const chunks = this.#chunks;
    const found: string[] = [];
    if (chunks.length === 0) return found;
    const { from, to, reverse } = range;
    const isFromEnd = reverse && to === '';
    const first = isFromEnd ? chunks.length - 1 : this.#chunkOf(reverse ? to : from);
    for (let index = first; index >= 0 && index < chunks.length && found.length < limit; index += reverse ? -1 : 1) {
      const chunk = chunks[index]!;
      const start = lowerBound(chunk, from);
      const end = to === '' ? chunk.length : lowerBound(chunk, to);
      const count = Math.min(end - start, limit - found.length);
      for (let taken = 0; taken < count; taken += 1) found.push(chunk[reverse ? end - 1 - taken : start + taken]!);
      if (reverse ? start > 0 : end < chunk.length) break;
    }
    return found;
  }

  /**
   * Inserts a key directly into the sorted list, bypassing the queue. Returns false if the list already has the key.
   */
  insert(key: string): boolean {
    // A scan inserts its keys in ascending order, which needs no search.
    const highest = this.#chunks.at(-1)?.at(-1);
    const isHighest = highest !== undefined && compareKeys(highest, key) < 0;
    const index = isHighest ? this.#chunks.length - 1 : this.#chunkOf(key);
    const chunk = (this.#chunks[index] ??= []);
    const at = isHighest ? chunk.length : lowerBound(chunk, key);
    if (chunk[at] === key) return false;
    if (isHighest) chunk.push(key);
    else chunk.splice(at, 0, key);
    if (chunk.length >= CHUNK_KEYS_MAX) this.#chunks.splice(index + 1, 0, chunk.splice(CHUNK_KEYS_MAX / 2));
    return true;
  }

  /** Returns false if the key was not in the set. */
  delete(key: string): boolean {
    this.sort(Infinity);
    const index = this.#chunkOf(key);
    const chunk = this.#chunks[index] ?? [];
    const at = lowerBound(chunk, key);
    if (chunk[at] !== key) return false;
    chunk.splice(at, 1);
    if (chunk.length === 0) this.#chunks.splice(index, 1);
    return true;
  }

  /** Returns the index of the last chunk that starts at or before `key`, or 0 if there is none. */
  #chunkOf(key: string): number {
    let [low, high] = [0, this.#chunks.length - 1];
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (compareKeys(this.#chunks[middle]![0]!, key) <= 0) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

/** Returns the index of the first key that is not below `key`. */
function lowerBound(keys: readonly string[], key: string): number {
  let [low, high] = [0, keys.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareKeys(keys[middle]!, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
