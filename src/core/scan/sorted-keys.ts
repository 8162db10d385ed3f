/**
 * A set of keys that can be listed in order. `add` only appends the key to a queue, and the queue is sorted in when a
 * range is needed, so writes pay almost nothing if nobody scans.
 */
import { compareKeys, isInRange, type KeyRange } from './key-range.js';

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
    const step = reverse ? -1 : 1;
    const isFromEnd = reverse && to === '';
    let chunk = isFromEnd ? chunks.length - 1 : this.#chunkOf(reverse ? to : from);
    let at = isFromEnd ? chunks[chunk]!.length : lowerBound(chunks[chunk]!, reverse ? to : from);
    if (reverse) at -= 1;
    while (found.length < limit) {
      const key = chunks[chunk]![at];
      if (key === undefined) {
        chunk += step;
        if (chunks[chunk] === undefined) break;
        at = reverse ? chunks[chunk]!.length - 1 : 0;
      } else if (isInRange(key, range)) {
        found.push(key);
        at += step;
      } else break;
    }
    return found;
  }

  /** Sorts a key in at once. Returns false if it was already sorted in. */
  insert(key: string): boolean {
    const index = this.#chunkOf(key);
    const chunk = (this.#chunks[index] ??= []);
    const at = lowerBound(chunk, key);
    if (chunk[at] === key) return false;
    chunk.splice(at, 0, key);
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
