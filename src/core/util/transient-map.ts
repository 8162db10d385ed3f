/**
 * A map for entries that live only as long as a request. Once a Map reaches V8's old generation, every table that it
 * discards on resizing keeps its entries alive until a full garbage collection. This map is copied from time to time,
 * so that it stays in the young generation.
 */

/**
 * The least number of deletions between two copies. A larger map waits longer, so the cost per deletion is constant.
 */
const DELETIONS_MIN = 512;

export class TransientMap<K, V> {
  #entries = new Map<K, V>();
  #deletions = 0;

  get size(): number {
    return this.#entries.size;
  }

  has(key: K): boolean {
    return this.#entries.size > 0 && this.#entries.has(key);
  }

  get(key: K): V | undefined {
    return this.#entries.get(key);
  }

  set(key: K, value: V): void {
    this.#entries.set(key, value);
  }

  delete(key: K): void {
    if (!this.#entries.delete(key)) return;
    this.#deletions += 1;
    if (this.#deletions < DELETIONS_MIN + 8 * this.#entries.size) return;
    this.#deletions = 0;
    this.#entries = new Map(this.#entries);
  }

  /** Returns a snapshot of the keys in insertion order. */
  keys(): K[] {
    return [...this.#entries.keys()];
  }
}
