/** A node's bounded in-memory change log for watches: the latest change of each key, in commit order. */
import { sameBallot, type Ballot } from '../register/ballot.js';

export interface KeyChange {
  readonly key: string;
  /** The ballot of the change. A read that returns a lower ballot does not include it. */
  readonly accepted: Ballot;
  /** Whether the change deleted the key on this node. */
  readonly deleted: boolean;
}

interface Entry extends KeyChange {
  /** The change's sequence number, starting at 1. */
  readonly position: number;
  isNewest: boolean;
}

export interface ChangesAfter {
  readonly changes: readonly KeyChange[];
  /** The position up to which `changes` is complete. */
  readonly position: number;
}

export class ChangeHistory {
  /** Changes in position order. Superseded entries are compacted away periodically. */
  #entries: Entry[] = [];
  /** The index of the first entry that has not been evicted. */
  #firstRetainedIndex = 0;
  readonly #newestByKey = new Map<string, Entry>();
  #lastEvictedPosition = 0;
  #lastPosition = 0;

  /** @param keysMax - the number of distinct keys to keep; the oldest changes are evicted beyond it */
  constructor(private readonly keysMax: number) {}

  /** The position of the last change. */
  get end(): number {
    return this.#lastPosition;
  }

  /** Whether the history still has every change after this position. */
  reaches(position: number): boolean {
    return position >= this.#lastEvictedPosition && position <= this.#lastPosition;
  }

  /** Appends a change. Returns false if it duplicates the key's latest change. */
  add(key: string, accepted: Ballot, deleted = false): boolean {
    const before = this.#newestByKey.get(key);
    if (before !== undefined) {
      if (sameBallot(before.accepted, accepted)) return false;
      before.isNewest = false;
    }
    this.#lastPosition += 1;
    const entry = { key, accepted, deleted, position: this.#lastPosition, isNewest: true };
    this.#entries.push(entry);
    this.#newestByKey.set(key, entry);
    while (this.#newestByKey.size > this.keysMax) this.#dropFirst();
    if (this.#entries.length > 2 * this.#newestByKey.size + 1_000) this.#compact();
    return true;
  }

  /** Returns up to `limit` changes after `position` whose keys match `isAsked`. */
  after(position: number, limit: number, isAsked: (key: string) => boolean): ChangesAfter {
    const changes: KeyChange[] = [];
    for (let at = this.#indexAfter(position); at < this.#entries.length; at += 1) {
      const { key, accepted, deleted, isNewest, position: through } = this.#entries[at]!;
      if (!isNewest || !isAsked(key)) continue;
      changes.push({ key, accepted, deleted });
      if (changes.length === limit) return { changes, position: through };
    }
    return { changes, position: this.#lastPosition };
  }

  #dropFirst(): void {
    const { key, position, isNewest } = this.#entries[this.#firstRetainedIndex]!;
    this.#firstRetainedIndex += 1;
    this.#lastEvictedPosition = position;
    if (isNewest) this.#newestByKey.delete(key);
  }

  #compact(): void {
    this.#entries = this.#entries.slice(this.#firstRetainedIndex).filter(({ isNewest }) => isNewest);
    this.#firstRetainedIndex = 0;
  }

  /** Binary search for the first entry after `position`. */
  #indexAfter(position: number): number {
    let low = this.#firstRetainedIndex;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#entries[middle]!.position <= position) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
