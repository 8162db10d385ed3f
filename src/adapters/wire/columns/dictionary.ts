/** Dictionary encoding: values that repeat within a frame are written once and referenced by index. */

/** Dictionaries up to this size use a linear search; larger ones use a Map. */
const LINEAR_SEARCH_SIZE_MAX = 8;

export class Dictionary<T> {
  readonly entries: T[] = [];
  readonly #areEqual: (a: T, b: T) => boolean;
  readonly #mapKeyOf: (entry: T) => unknown;
  #indexByMapKey: Map<unknown, number> | undefined;
  #lastMatchIndex = 0;

  /** @param name - returns a map key that only equal entries share */
  constructor(same: (a: T, b: T) => boolean, name: (entry: T) => unknown) {
    this.#areEqual = same;
    this.#mapKeyOf = name;
  }

  /**
   * Returns an entry's index, adding the entry if it is new. Checks the previous match first, which is the usual hit.
   */
  indexOf(entry: T): number {
    const last = this.entries[this.#lastMatchIndex];
    if (last !== undefined && this.#areEqual(last, entry)) return this.#lastMatchIndex;
    this.#lastMatchIndex = this.entries.length <= LINEAR_SEARCH_SIZE_MAX ? this.#scan(entry) : this.#lookUp(entry);
    if (this.#lastMatchIndex === this.entries.length) this.entries.push(entry);
    return this.#lastMatchIndex;
  }

  #scan(entry: T): number {
    for (let i = 0; i < this.entries.length; i += 1) if (this.#areEqual(this.entries[i]!, entry)) return i;
    return this.entries.length;
  }

  #lookUp(entry: T): number {
    this.#indexByMapKey ??= new Map(this.entries.map((known, index) => [this.#mapKeyOf(known), index]));
    const name = this.#mapKeyOf(entry);
    const known = this.#indexByMapKey.get(name);
    if (known !== undefined) return known;
    this.#indexByMapKey.set(name, this.entries.length);
    return this.entries.length;
  }
}
