/**
 * Salvage holds each key as a string with one character per byte. Such strings compare in LevelDB's order, and can hold
 * the keys that are not valid UTF-8, which the compactor uses as markers.
 */
export type ByteKey = string;

/** Sorts after every stored key. */
export const LAST_KEY: ByteKey = '\u0100';

/** Both ends are included. */
export interface KeySpan {
  readonly from: ByteKey;
  readonly to: ByteKey;
}

export const ALL_KEYS: KeySpan = { from: '', to: LAST_KEY };

const ASCII = /^[\0-\x7f]*$/;

export function byteKey(key: string): ByteKey {
  return ASCII.test(key) ? key : Buffer.from(key).toString('latin1');
}

export function textKey(key: ByteKey): string {
  return ASCII.test(key) ? key : Buffer.from(key, 'latin1').toString();
}

export function compareByteKeys(a: ByteKey, b: ByteKey): number {
  return a < b ? -1 : Number(a > b);
}

/** Returns the part of a span whose keys have this prefix, without the prefix. */
export function withinPrefix({ from, to }: KeySpan, prefix: string): KeySpan | undefined {
  if (to < prefix || from > prefix + LAST_KEY) return undefined;
  return {
    from: from.startsWith(prefix) ? from.slice(prefix.length) : '',
    to: to.startsWith(prefix) ? to.slice(prefix.length) : LAST_KEY,
  };
}

/** A union of spans. */
export class SpanSet {
  /** Sorted and disjoint. */
  readonly spans: KeySpan[] = [];

  constructor(spans: readonly KeySpan[]) {
    for (const { from, to } of spans.toSorted((a, b) => compareByteKeys(a.from, b.from))) {
      const last = this.spans.at(-1);
      if (last === undefined || last.to < from) this.spans.push({ from, to });
      else if (last.to < to) this.spans[this.spans.length - 1] = { from: last.from, to };
    }
  }

  has(key: ByteKey): boolean {
    let [low, high] = [0, this.spans.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.spans[middle]!.to < key) low = middle + 1;
      else high = middle;
    }
    return low < this.spans.length && this.spans[low]!.from <= key;
  }
}
