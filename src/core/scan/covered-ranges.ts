/** A set of key ranges, kept sorted and merged. */
import { compareEnds, compareKeys, type KeyRange } from './key-range.js';

type Bounds = Pick<KeyRange, 'from' | 'to'>;

export class CoveredRanges {
  /** Sorted, and separated by gaps. */
  readonly #ranges: Bounds[] = [];

  get count(): number {
    return this.#ranges.length;
  }

  add({ from, to }: Bounds): void {
    const ranges = this.#ranges;
    let first = this.#lastStartingAtOrBefore(from);
    if (first < 0 || endsBefore(ranges[first]!, from)) first += 1;
    const last = to === '' ? ranges.length - 1 : this.#lastStartingAtOrBefore(to);
    let merged = { from, to };
    for (const other of ranges.slice(first, last + 1)) {
      merged = {
        from: compareKeys(other.from, merged.from) < 0 ? other.from : merged.from,
        to: compareEnds(other.to, merged.to) > 0 ? other.to : merged.to,
      };
    }
    ranges.splice(first, last + 1 - first, merged);
  }

  has(key: string): boolean {
    const range = this.#ranges[this.#lastStartingAtOrBefore(key)];
    return range !== undefined && (range.to === '' || compareKeys(key, range.to) < 0);
  }

  /** Returns the covered range that contains the start of `range` in scan order, if there is one. */
  atStartOf({ from, to, reverse }: KeyRange): Bounds | undefined {
    const index = reverse && to === '' ? this.#ranges.length - 1 : this.#lastStartingAtOrBefore(reverse ? to : from);
    const found = this.#ranges[index];
    if (found === undefined) return undefined;
    const reaches = reverse ? compareEnds(found.to, to) >= 0 : found.to === '' || compareKeys(from, found.to) < 0;
    return reaches ? found : undefined;
  }

  /** Returns -1 if every range starts after `key`. */
  #lastStartingAtOrBefore(key: string): number {
    let [low, high] = [0, this.#ranges.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareKeys(this.#ranges[middle]!.from, key) <= 0) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}

/** Whether there is a gap between the end of the range and `key`. */
function endsBefore({ to }: Bounds, key: string): boolean {
  return to !== '' && compareKeys(to, key) < 0;
}
