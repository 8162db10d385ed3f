/**
 * Remembers which keys exist in the ranges that were scanned recently. The record cache is a hash table, so it can
 * serve a range only with this list of keys. The list holds exactly the keys that have a durable state.
 */
import { CoveredRanges } from '../../core/scan/covered-ranges.js';
import { isInRange, intersectRanges, rangeThroughKey, type KeyRange } from '../../core/scan/key-range.js';
import { SortedKeys } from '../../core/scan/sorted-keys.js';
import type { HeaderEntry, RangePage, StoreBatch, StoreChange } from '../../ports/store.js';

/** Approximate memory per key or range bound, without its characters. */
const KEY_OVERHEAD_BYTES = 40;

/** A read of the store that is in flight. */
interface PendingRangeRead {
  readonly range: KeyRange;
  /** For each key in the range that changed during the read, whether it has a state now. */
  readonly changed: Map<string, boolean>;
}

export interface KnownKeys {
  readonly keys: readonly string[];
  /** True if the range has further keys. */
  readonly more: boolean;
}

export class KeyOrderCache {
  #keys = new SortedKeys();
  #covered = new CoveredRanges();
  readonly #pendingRangeReads = new Set<PendingRangeRead>();
  #bytes = 0;

  /** The cache starts again from empty when it exceeds `bytesMax`. */
  constructor(private readonly bytesMax: number) {}

  /** Returns the first `limit` keys of the range, or undefined unless they and the key after them are known. */
  keysOf(range: KeyRange, limit: number): KnownKeys | undefined {
    const covered = this.#covered.atStartOf(range);
    if (covered === undefined) return undefined;
    const known = intersectRanges(range, covered);
    const keys = this.#keys.within(known, limit + 1);
    if (keys.length > limit) return { keys: keys.slice(0, limit), more: true };
    return known.from === range.from && known.to === range.to ? { keys, more: false } : undefined;
  }

  /** Call this before reading a range from the store. Pass the page, or undefined after an error, to the result. */
  beginFill(range: KeyRange): (page: RangePage<HeaderEntry> | undefined) => void {
    const fill: PendingRangeRead = { range, changed: new Map() };
    this.#pendingRangeReads.add(fill);
    return (page) => {
      this.#pendingRangeReads.delete(fill);
      if (page !== undefined) this.#remember(fill, page);
    };
  }

  /** Must be called with every batch as soon as it is durable. */
  committed({ frames = [], records }: StoreBatch): void {
    if (this.#covered.count === 0 && this.#pendingRangeReads.size === 0) return;
    for (const { changes } of frames) for (const change of changes) this.#applyChange(change);
    for (const change of records) this.#applyChange(change);
    this.#enforceLimit();
  }

  #applyChange({ key, record, overwrites }: StoreChange): void {
    if (overwrites === true) return;
    const hasState = record !== null && record.state !== null;
    for (const { range, changed } of this.#pendingRangeReads) if (isInRange(key, range)) changed.set(key, hasState);
    if (this.#covered.has(key)) this.#set(key, hasState);
  }

  #remember({ range, changed }: PendingRangeRead, { entries, through }: RangePage<HeaderEntry>): void {
    const read = through === null ? range : rangeThroughKey(range, through);
    for (const { key, header } of entries) if (header.state !== null && !changed.has(key)) this.#set(key, true);
    for (const [key, hasState] of changed) if (isInRange(key, read)) this.#set(key, hasState);
    const before = this.#covered.count;
    this.#covered.add(read);
    if (this.#covered.count > before) this.#bytes += bytesOf(read.from) + bytesOf(read.to);
    this.#enforceLimit();
  }

  #set(key: string, hasState: boolean): void {
    if (hasState ? this.#keys.insert(key) : this.#keys.delete(key)) this.#bytes += (hasState ? 1 : -1) * bytesOf(key);
  }

  #enforceLimit(): void {
    if (this.#bytes <= this.bytesMax) return;
    this.#keys = new SortedKeys();
    this.#covered = new CoveredRanges();
    this.#bytes = 0;
  }
}

function bytesOf(key: string): number {
  return KEY_OVERHEAD_BYTES + key.length * 2;
}
