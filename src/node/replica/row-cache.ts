/**
 * Keeps the decoded rows of keys that are scanned repeatedly. Finding and decoding a packed record is the largest cost
 * of a scan from memory, and every asked replica pays it.
 */
import { SHARED_STATE_BYTES_MAX, slabAllocator } from '../../core/register/slab-allocator.js';
import type { RowContent, StoredRow } from '../../core/scan/range-rows.js';
import type { StoreBatch } from '../../ports/store.js';

/** Approximate memory per row, without its key and value. */
const ROW_BYTES = 512;
/**
 * A full cache is cleared once the rows that did not fit add up to this multiple of its size. The factor is high so
 * that large scans seldom pay for refilling the cache.
 */
const RESET_OVERFLOW_FACTOR = 16;

interface CachedRow extends StoredRow {
  isCurrent: boolean;
  /** The row that was requested after this one. A scan in the same order then needs no hash lookup. */
  next: CachedRow | undefined;
}

export class RowCache {
  readonly #rows = new Map<string, CachedRow>();
  readonly #allocate = slabAllocator(SHARED_STATE_BYTES_MAX);
  #last: CachedRow | undefined;
  /** The size of all rows offered since the last reset. Outdated rows still count, because they share slabs. */
  #offeredBytes = 0;

  constructor(private readonly bytesMax: number) {}

  get(key: string): StoredRow | undefined {
    const last = this.#last;
    if (last?.next?.key === key && last.next.isCurrent) return (this.#last = last.next);
    this.#last = this.#rows.get(key);
    if (last !== undefined) last.next = this.#last;
    return this.#last;
  }

  /** Keeps a copy of the row if there is space. The row must be the key's latest durable one. */
  offer({ key, accepted, status, content, expiresAt, bytes }: StoredRow): void {
    if (bytes > SHARED_STATE_BYTES_MAX) return;
    this.#offeredBytes += ROW_BYTES + key.length + bytes;
    if (this.#offeredBytes > this.bytesMax * (1 + RESET_OVERFLOW_FACTOR)) return this.#reset();
    if (this.#offeredBytes > this.bytesMax) return;
    this.#forget(key);
    // Copy every object. If the decoder's objects survived, V8 would allocate all later ones in the old generation.
    const { time, node, incarnation, sub } = accepted;
    this.#rows.set(key, {
      key,
      accepted: { time, node, incarnation, sub },
      status,
      content: content && this.#copyOf(content),
      expiresAt,
      bytes,
      isCurrent: true,
      next: undefined,
    });
  }

  /** Must be called with every batch as soon as it is durable. */
  committed({ frames = [], records }: StoreBatch): void {
    if (this.#rows.size === 0) return;
    for (const { changes } of frames) for (const { key } of changes) this.#forget(key);
    for (const { key } of records) this.#forget(key);
    if (this.#rows.size === 0) this.#reset();
  }

  #copyOf({ version: { time, incarnation, sub, index }, value, encoding, expiresAt, lww }: RowContent): RowContent {
    const copy = this.#allocate(value!.length);
    copy.set(value!);
    return { version: { time, incarnation, sub, index }, value: copy, encoding, expiresAt, lww };
  }

  #forget(key: string): void {
    const row = this.#rows.get(key);
    if (row === undefined) return;
    row.isCurrent = false;
    this.#rows.delete(key);
  }

  #reset(): void {
    this.#rows.clear();
    this.#last = undefined;
    this.#offeredBytes = 0;
  }
}
