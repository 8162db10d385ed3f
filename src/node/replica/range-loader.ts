/**
 * Reads the durable rows of a key range: from the caches if the range's keys are known and nearly all cached,
 * and otherwise from the store. Reading through a LevelDB iterator costs several times as much.
 */
import { LARGE_VALUE_BYTES } from '../../core/defaults.js';
import { isDamaged } from '../../core/register/damaged-record.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import type { KeyRange } from '../../core/scan/key-range.js';
import { storedRowOf, type StoredRow } from '../../core/scan/range-rows.js';
import type { Clock } from '../../ports/clock.js';
import type { Done, Store, StoreEntry } from '../../ports/store.js';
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

interface RangeLoaderOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly cache: RecordTable;
  readonly cacheBytesMax: number;
  readonly order: KeyOrderCache;
  readonly rows: RowCache;
  readonly loader: RecordLoader;
}

export class RangeLoader {
  constructor(private readonly options: RangeLoaderOptions) {}

  /** Like `Store.range`. Without `withValues`, no record or row is cached, and the rows' values must not be read. */
  read(range: KeyRange, limit: number, withValues: boolean, done: Done<RowPage>): void {
    // Defer, so that the requests to peers leave first and a long scan does not block the event loop.
    this.options.clock.defer(() => {
      const known = this.options.order.keysOf(range, limit);
      if (known !== undefined && this.#fromCache(known, withValues, done)) return;
      this.#fromStore(range, limit, { isRepeated: known !== undefined, withValues }, done);
    });
  }

  /** Returns false, without calling `done`, if too many records are missing. */
  #fromCache({ keys, more }: KnownKeys, withValues: boolean, done: Done<RowPage>): boolean {
    const rows: StoredRow[] = [];
    const missed: string[] = [];
    for (const key of keys) {
      const row = this.options.rows.get(key) ?? this.#decode(key, withValues);
      if (row !== undefined) rows.push(row);
      else if (missed.push(key) > MISSES_MAX) return false;
    }
    const through = more ? keys.at(-1)! : null;
    if (missed.length === 0) done(null, { rows, through });
    else
      this.options.store.read(missed, (error, records) => {
        done(error, error === null ? { rows: inOrder(keys, rows, records), through } : NO_ROWS);
      });
    return true;
  }

  /** Returns undefined unless the record cache holds the key's durable record. */
  #decode(key: string, withValues: boolean): StoredRow | undefined {
    const cached = this.options.cache.get(key, withValues ? 'windowless' : 'lent');
    const row = cached?.commit === 0 ? storedRowOf(key, cached.record) : undefined;
    if (row !== undefined && withValues && !isDamaged(cached!.record)) this.options.rows.offer(row);
    return row;
  }

  /** `isRepeated` means that the range was read before, so that its keys are known and its values are worth caching. */
  #fromStore(
    range: KeyRange,
    limit: number,
    { isRepeated, withValues }: { readonly isRepeated: boolean; readonly withValues: boolean },
    done: Done<RowPage>,
  ): void {
    const { store, order } = this.options;
    const filled = isRepeated ? undefined : order.beginFill(range);
    // Read one more record, so that the cache can tell next time whether the range continues.
    store.range(range, limit + 1, (error, page) => {
      filled?.(error === null ? page : undefined);
      if (error !== null) return done(error, NO_ROWS);
      if (isRepeated && withValues) this.#warm(page.entries);
      // Loading a damaged record starts its repair.
      for (const { key, record } of page.entries) if (isDamaged(record)) this.options.loader.prefetch(key);
      const entries = page.entries.slice(0, limit);
      const rows = entries.map(({ key, record }) => storedRowOf(key, record)).filter((row) => row !== undefined);
      done(null, { rows, through: page.entries.length > limit ? entries.at(-1)!.key : page.through });
    });
  }

  #warm(entries: readonly StoreEntry[]): void {
    const { cache, cacheBytesMax, loader } = this.options;
    if (cache.bytes > cacheBytesMax * WARMING_SHARE) return;
    for (const { key, record } of entries)
      if (record.state !== null && record.state.valueLength <= LARGE_VALUE_BYTES) loader.prefetch(key);
  }
}

/** Combines the cached rows with the records of the other keys, in the order of `keys`. */
function inOrder(
  keys: readonly string[],
  cached: readonly StoredRow[],
  others: readonly (ReplicaRecord | undefined)[],
): StoredRow[] {
  let [nextCached, nextOther] = [0, 0];
  return keys.flatMap((key) => {
    if (cached[nextCached]?.key === key) return cached[nextCached++]!;
    const record = others[nextOther++];
    return (record && storedRowOf(key, record)) ?? [];
  });
}
