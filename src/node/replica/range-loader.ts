/**
 * Reads the durable records of a key range: from the record cache if the range's keys are known and nearly all cached,
 * and otherwise from the store. Reading through a LevelDB iterator costs several times as much.
 */
import { LARGE_VALUE_BYTES } from '../../core/defaults.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import type { KeyRange } from '../../core/scan/key-range.js';
import type { Clock } from '../../ports/clock.js';
import type { RecordReadMode } from '../../ports/codecs.js';
import { NO_ENTRIES, type Done, type RangePage, type Store, type StoreEntry } from '../../ports/store.js';
import type { RecordTable } from '../records/record-table.js';
import type { KeyOrderCache, KnownKeys } from './key-order-cache.js';
import type { RecordLoader } from './record-loader.js';

/** With more keys than this that are not cached or not yet durable, the whole range is read from the store. */
const MISSES_MAX = 16;
/** Scans add records to the cache only while it is less full than this, so they never evict the records of gets. */
const WARMING_SHARE = 0.5;

interface RangeLoaderOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly cache: RecordTable;
  readonly cacheBytesMax: number;
  readonly order: KeyOrderCache;
  readonly loader: RecordLoader;
}

export class RangeLoader {
  constructor(private readonly options: RangeLoaderOptions) {}

  /** Like `Store.range`. Without `withValues`, the values of the records must not be read. */
  read(range: KeyRange, limit: number, withValues: boolean, done: Done<RangePage>): void {
    // Defer, so that the requests to peers leave first and a long scan does not block the event loop.
    this.options.clock.defer(() => {
      const known = this.options.order.keysOf(range, limit);
      if (known !== undefined && this.#fromCache(known, withValues ? 'windowless' : 'lent', done)) return;
      this.#fromStore(range, limit, known !== undefined, done);
    });
  }

  /** Returns false, without calling `done`, if too many records are missing. */
  #fromCache({ keys, more }: KnownKeys, reading: RecordReadMode, done: Done<RangePage>): boolean {
    const { cache, store } = this.options;
    const entries: StoreEntry[] = [];
    const missed: string[] = [];
    for (const key of keys) {
      const cached = cache.get(key, reading);
      if (cached?.commit === 0) entries.push({ key, record: cached.record });
      else if (missed.push(key) > MISSES_MAX) return false;
    }
    const through = more ? keys.at(-1)! : null;
    if (missed.length === 0) done(null, { entries, through });
    else
      store.read(missed, (error, records) => {
        done(error, error === null ? { entries: inOrder(keys, entries, records), through } : NO_ENTRIES);
      });
    return true;
  }

  /** `isRepeated` means that the range was read before, so that its records are worth caching. */
  #fromStore(range: KeyRange, limit: number, isRepeated: boolean, done: Done<RangePage>): void {
    const { store, order } = this.options;
    const filled = order.beginFill(range);
    // Read one more record, so that the cache can tell next time whether the range continues.
    store.range(range, limit + 1, (error, page) => {
      filled(error === null ? page : undefined);
      if (error !== null) return done(error, NO_ENTRIES);
      if (isRepeated) this.#warm(page.entries);
      const entries = page.entries.slice(0, limit);
      done(null, page.entries.length > limit ? { entries, through: entries.at(-1)!.key } : page);
    });
  }

  #warm(entries: readonly StoreEntry[]): void {
    const { cache, cacheBytesMax, loader } = this.options;
    if (cache.bytes > cacheBytesMax * WARMING_SHARE) return;
    for (const { key, record } of entries)
      if (record.state !== null && record.state.valueLength <= LARGE_VALUE_BYTES) loader.prefetch(key);
  }
}

/** Combines the cached entries with the records of the other keys, in the order of `keys`. */
function inOrder(
  keys: readonly string[],
  cached: readonly StoreEntry[],
  others: readonly (ReplicaRecord | undefined)[],
): StoreEntry[] {
  let [nextCached, nextOther] = [0, 0];
  return keys.flatMap((key) => {
    if (cached[nextCached]?.key === key) return cached[nextCached++]!;
    const record = others[nextOther++];
    return record === undefined ? [] : { key, record };
  });
}
