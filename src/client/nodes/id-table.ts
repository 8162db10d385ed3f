/**
 * An array-backed table of in-flight requests, keyed by sequential IDs.
 *
 * A Map is unsuitable here. A long-lived Map with high churn leaves obsolete hash tables in V8's old generation, and
 * each of them retains its entries. Under load, that keeps most finished requests in memory.
 */
const INITIAL_CAPACITY = 256;

interface TableEntry<T> {
  readonly id: number;
  readonly value: T;
}

export class IdTable<T> {
  #buckets: (TableEntry<T> | undefined)[] = new Array<TableEntry<T> | undefined>(INITIAL_CAPACITY).fill(undefined);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(id: number): T | undefined {
    const slot = this.#buckets[id & (this.#buckets.length - 1)];
    return slot?.id === id ? slot.value : undefined;
  }

  /** `id` must not be in the table. */
  add(id: number, value: T): void {
    while (this.#buckets[id & (this.#buckets.length - 1)] !== undefined) this.#grow();
    this.#buckets[id & (this.#buckets.length - 1)] = { id, value };
    this.#size += 1;
  }

  delete(id: number): void {
    const at = id & (this.#buckets.length - 1);
    if (this.#buckets[at]?.id !== id) return;
    this.#buckets[at] = undefined;
    this.#size -= 1;
  }

  /** Returns the entries sorted by ID. */
  entries(): [id: number, value: T][] {
    const found = this.#buckets.filter((slot) => slot !== undefined).map(({ id, value }): [number, T] => [id, value]);
    return found.sort(([a], [b]) => a - b);
  }

  clear(): void {
    this.#buckets.fill(undefined);
    this.#size = 0;
  }

  /** Doubles the array until no two IDs share a slot, which takes few steps for sequential IDs. */
  #grow(): void {
    const before = this.#buckets;
    let length = before.length;
    for (let placed = false; !placed;) {
      length *= 2;
      const slots = new Array<TableEntry<T> | undefined>(length).fill(undefined);
      placed = before.every((slot) => {
        if (slot === undefined) return true;
        if (slots[slot.id & (length - 1)] !== undefined) return false;
        slots[slot.id & (length - 1)] = slot;
        return true;
      });
      this.#buckets = slots;
    }
  }
}
