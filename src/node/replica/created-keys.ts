/**
 * A ring buffer of the keys that most recently went from having no value to having one. A scan uses it to confirm that
 * a range of deleted keys is still empty without reading the range (docs/protocol.md rule 22d).
 */
import { compareKeys, isInRange } from '../../core/scan/key-range.js';
import type { CreatedBounds } from '../../core/scan/range-rows.js';

export const CREATED_KEYS_MAX = 65_536;

export class CreatedKeys {
  readonly #keys: string[] = [];
  /** The number of keys added so far. */
  count = 0;
  /** The number of keys whose creation is durable, and therefore visible to a read of the store. */
  durable = 0;

  constructor(private readonly capacity = CREATED_KEYS_MAX) {}

  add(key: string): void {
    this.#keys[this.count % this.capacity] = key;
    this.count += 1;
  }

  /** Whether every key since `position` is still in the buffer. */
  remembers(position: number): boolean {
    return position <= this.count && this.count - position <= this.capacity;
  }

  /** Returns the lowest and highest key created in the range since `position`, or null if there is none. */
  since(position: number, range: { readonly from: string; readonly to: string }): CreatedBounds | null {
    let bounds: { first: string; last: string } | null = null;
    for (let at = position; at < this.count; at += 1) {
      const key = this.#keys[at % this.capacity]!;
      if (!isInRange(key, range)) continue;
      if (bounds === null) bounds = { first: key, last: key };
      else if (compareKeys(key, bounds.first) < 0) bounds.first = key;
      else if (compareKeys(key, bounds.last) > 0) bounds.last = key;
    }
    return bounds;
  }
}
