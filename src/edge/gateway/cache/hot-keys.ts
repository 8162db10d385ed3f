/**
 * Tracks the most frequent keys in bounded memory with the Space-Saving sketch (Metwally, Agrawal and El Abbadi,
 * "Efficient Computation of Frequent and Top-k Elements in Data Streams", 2005). A new key replaces the least frequent
 * one and inherits its count as an error bound. Any key with more than 1/`capacity` of all lookups is always tracked.
 */
export interface HotKey {
  readonly name: string;
  /** Estimated number of lookups of the key. It is never too low, and too high by at most `error`. */
  readonly count: number;
  readonly error: number;
  /** Number of cache hits for this key since tracking of the key began. */
  readonly given: number;
}

interface KeyCounters {
  count: number;
  error: number;
  given: number;
}

export class HotKeys {
  readonly #countersByKey = new Map<string, KeyCounters>();
  /** The keys that had the lowest count at the last search, newest first. Counts only grow, so no other key can have it. */
  #candidates: string[] = [];
  #lowestCount = 0;

  constructor(private readonly capacity: number) {}

  add(name: string, isGiven: boolean): void {
    const one = this.#countersByKey.get(name) ?? this.#startTracking(name);
    one.count += 1;
    if (isGiven) one.given += 1;
  }

  /** Returns up to `limit` keys, most frequent first. */
  top(limit: number): HotKey[] {
    return [...this.#countersByKey]
      .map(([name, { count, error, given }]) => ({ name, count, error, given }))
      .sort((a, b) => b.count - a.count || (a.name < b.name ? -1 : 1))
      .slice(0, limit);
  }

  #startTracking(name: string): KeyCounters {
    const error = this.#countersByKey.size < this.capacity ? 0 : this.#evictLeastFrequent();
    const one = { count: error, error, given: 0 };
    this.#countersByKey.set(name, one);
    return one;
  }

  #evictLeastFrequent(): number {
    for (;;) {
      const name = this.#candidates.pop();
      if (name === undefined) this.#findCandidates();
      else if (this.#countersByKey.get(name)!.count === this.#lowestCount) {
        this.#countersByKey.delete(name);
        return this.#lowestCount;
      }
    }
  }

  #findCandidates(): void {
    this.#lowestCount = Infinity;
    this.#countersByKey.forEach(({ count }, name) => {
      if (count < this.#lowestCount) [this.#lowestCount, this.#candidates] = [count, []];
      if (count === this.#lowestCount) this.#candidates.push(name);
    });
    this.#candidates.reverse();
  }
}
