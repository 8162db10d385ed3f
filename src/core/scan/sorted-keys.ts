/**
 * A set of keys that can be listed in order. `add` only appends the key to a queue, and the queue is sorted in when a
 * range is needed, so writes pay almost nothing if nobody scans.
 */
import { compareKeys, type KeyRange } from './key-range.js';

/** A chunk is halved at this length, which bounds the cost of one insertion. */
const CHUNK_KEYS_MAX = 256;

export class SortedKeys {
  /** Sorted, disjoint and never empty. */
  readonly #chunks: string[][] = [];
  #queue: string[] = [];
  #next = 0;

  /** The number of keys that `sort` has yet to process. */
  get unsorted(): number {
    return this.#queue.length - this.#next;
  }

  add(key: string): void {
    this.#queue.push(key);
  }

  /** Sorts in up to `count` queued keys. */
  sort(count: number): void {
    if (this.unsorted === 0) return;
    const end = Math.min(this.#queue.length, this.#next + count);
    for (; this.#next < end; this.#next += 1) this.insert(this.#queue[this.#next]!);
    if (this.unsorted > 0) return;
    this.#queue = [];
    this.#next = 0;
  }

  /** Returns the first `limit` keys of the range in scan order. Sorts in all queued keys first. */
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

  /** Sorts a key in at once. Returns false if it was already sorted in. */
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
