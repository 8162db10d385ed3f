/**
 * Reads the durable rows of a key range: from the caches if the range's keys are known and nearly all cached,
 * and otherwise from the store. Reading through a LevelDB iterator costs several times as much.
 */
import { LARGE_VALUE_BYTES, LISTED_BYTES_MAX } from '../../core/defaults.js';
import { isDamaged } from '../../core/register/damaged-record.js';
import type { KeyRange } from '../../core/scan/key-range.js';
import { storedRowOf, type StoredRow } from '../../core/scan/range-rows.js';
import type { Clock } from '../../ports/clock.js';
import type { Done, HeaderEntry, Store } from '../../ports/store.js';
import type { RecordTable } from '../records/record-table.js';
import type { KeyOrderCache, KnownKeys } from './key-order-cache.js';
import type { RecordLoader } from './record-loader.js';
import type { RowCache } from './row-cache.js';

/** With more keys than this that are not cached or not yet durable, the whole range is read from the store. */
const MISSES_MAX = 16;
/** Scans add records to the cache only while it is less full than this, so they never evict the records of gets. */
const WARMING_SHARE = 0.5;

/** The rows at the start of a key range, in scan order. */
export interface RowPage {
  readonly rows: readonly StoredRow[];
  /** The last key examined; null at the end of the range. */
  readonly through: string | null;
}

export const NO_ROWS: RowPage = { rows: [], through: null };

/** Selects the keys whose value this node sends. Undefined if the scan reads no values from any replica. */
export type ValueKeyFilter = ((key: string) => boolean) | undefined;

interface RangeLoaderOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly cache: RecordTable;
  readonly cacheBytesMax: number;
  readonly order: KeyOrderCache;
  readonly rows: RowCache;
  readonly loader: RecordLoader;
}

type RowsByKey = Map<string, StoredRow | undefined>;

export class RangeLoader {
  constructor(private readonly options: RangeLoaderOptions) {}

  /** Only the content of selected rows may be used. Without `selects`, no record or row is cached. */
  read(range: KeyRange, limit: number, selects: ValueKeyFilter, done: Done<RowPage>): void {
    // Defer, so that a long scan does not block the event loop.
    this.options.clock.defer(() => {
      const known = this.options.order.keysOf(range, limit);
      if (known !== undefined && this.#fromCache(known, selects, done)) return;
      this.#fromStore(range, limit, { isRepeated: known !== undefined, selects }, done);
    });
  }

  /** Returns false, without calling `done`, if too many records are missing. */
  #fromCache({ keys, more }: KnownKeys, selects: ValueKeyFilter, done: Done<RowPage>): boolean {
    const rows: StoredRow[] = [];
    const missed: string[] = [];
    for (const key of keys) {
      const row = this.options.rows.get(key) ?? this.#decode(key, selects !== undefined);
      if (row !== undefined) rows.push(row);
      else if (missed.push(key) > MISSES_MAX) return false;
    }
    const through = more ? keys.at(-1)! : null;
    if (missed.length === 0) done(null, { rows, through });
    else
      this.#lookUp(missed, selects, (error, others) => {
        done(error, error === null ? { rows: mergeRowsInKeyOrder(keys, rows, others), through } : NO_ROWS);
      });
    return true;
  }

  /** Reads the records of the selected keys from the store, and the headers of the others. */
  #lookUp(keys: readonly string[], selects: ValueKeyFilter, done: Done<RowsByKey>): void {
    const { store } = this.options;
    const selected = keys.filter((key) => selects?.(key) === true);
    const others = keys.filter((key) => !selected.includes(key));
    const rows: RowsByKey = new Map();
    const readOthers = (): void =>
      store.readHeaders(others, (error, headers) => {
        for (const [at, header] of headers.entries())
          rows.set(others[at]!, header && storedRowOf(others[at]!, header, undefined));
        done(error, rows);
      });
    if (selected.length === 0) return readOthers();
    store.read(selected, (error, records) => {
      for (const [at, record] of records.entries())
        rows.set(selected[at]!, record && storedRowOf(selected[at]!, record, record));
      if (error === null && others.length > 0) readOthers();
      else done(error, rows);
    });
  }

  /** Returns undefined unless the record cache holds the key's durable record. */
  #decode(key: string, withValues: boolean): StoredRow | undefined {
    const cached = this.options.cache.get(key, withValues ? 'windowless' : 'lent');
    const row =
      cached?.commit === 0 ? storedRowOf(key, cached.record, withValues ? cached.record : undefined) : undefined;
    if (row !== undefined && withValues && !isDamaged(cached!.record)) this.options.rows.offer(row);
    return row;
  }

  /** `isRepeated` means that the range was read before, so that its keys are known and its values are worth caching. */
  #fromStore(
    range: KeyRange,
    limit: number,
    { isRepeated, selects }: { readonly isRepeated: boolean; readonly selects: ValueKeyFilter },
    done: Done<RowPage>,
  ): void {
    const { store, order } = this.options;
    const filled = isRepeated ? undefined : order.beginFill(range);
    const bytesMax = selects && LISTED_BYTES_MAX;
    // Read one more record, so that the cache can tell next time whether the range continues.
    store.headers(range, { limit: limit + 1, selects, bytesMax, countsAll: true }, (error, page) => {
      filled?.(error === null ? page : undefined);
      if (error !== null) return done(error, NO_ROWS);
      if (isRepeated && selects !== undefined) this.#warm(page.entries);
      // Loading a damaged record starts its repair.
      for (const { key, record } of page.entries) if (isDamaged(record)) this.options.loader.prefetch(key);
      const entries = page.entries.slice(0, limit);
      const rows = entries
        .map(({ key, header, record }) => storedRowOf(key, header, record))
        .filter((row) => row !== undefined);
      done(null, { rows, through: page.entries.length > limit ? entries.at(-1)!.key : page.through });
    });
  }

  #warm(entries: readonly HeaderEntry[]): void {
    const { cache, cacheBytesMax, loader } = this.options;
    if (cache.bytes > cacheBytesMax * WARMING_SHARE) return;
    for (const { key, header } of entries)
      if (header.state !== null && header.state.valueLength <= LARGE_VALUE_BYTES) loader.prefetch(key);
  }
}

/** Combines the cached rows with the rows of the other keys, in the order of `keys`. */
function mergeRowsInKeyOrder(keys: readonly string[], cached: readonly StoredRow[], others: RowsByKey): StoredRow[] {
  let next = 0;
  return keys.flatMap((key) => (cached[next]?.key === key ? cached[next++]! : (others.get(key) ?? [])));
}
