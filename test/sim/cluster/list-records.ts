import { HeaderState } from '../../../src/core/register/header-only-state.js';
import type { RecordHeader, ReplicaRecord } from '../../../src/core/register/register.js';
import { compareInScanOrder, isInRange, type KeyRange } from '../../../src/core/scan/key-range.js';
import type { Done, RangePage, Store } from '../../../src/ports/store.js';

/** Returns the first records of a range. */
export function listRecords(records: ReadonlyMap<string, ReplicaRecord>, range: KeyRange, limit: number): RangePage {
  const inOrder = [...records]
    .filter(([key]) => isInRange(key, range))
    .sort(([a], [b]) => compareInScanOrder(range, a, b));
  const entries = inOrder.slice(0, limit).map(([key, record]) => ({ key, record }));
  return { entries, through: inOrder.length > limit ? entries.at(-1)!.key : null };
}

/** As on disk, the header has no content, and overstates the length of the value. */
function headerOf({ promised, accepted, state, maxOpTime }: ReplicaRecord): RecordHeader {
  return { promised, accepted, state: state && new HeaderState(state, state.size), maxOpTime };
}

/** Implements `Store.readHeaders` with `read`. */
export function headerReadsOf(store: Pick<Store, 'read'>): Store['readHeaders'] {
  return (keys, done) =>
    store.read(keys, (error, records) =>
      done(
        error,
        records.map((one) => one && headerOf(one)),
      ),
    );
}

export interface RecordRanges {
  range(range: KeyRange, limit: number, done: Done<RangePage>): void;
}

/** Implements `Store.headers` with a `range` that returns whole records. */
export function headerRangesOf(store: RecordRanges): Store['headers'] {
  return (range, { limit, selects }, done) =>
    store.range(range, limit, (error, page) => {
      const entries = page.entries.map(({ key, record }) => ({
        key,
        header: selects?.(key) === true ? record : headerOf(record),
        record: selects?.(key) === true ? record : undefined,
      }));
      done(error, { entries, through: page.through });
    });
}
