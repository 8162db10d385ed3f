/** Combines a page of records from the backing store with the changes that have not been flushed to it yet. */
import type { ReplicaRecord } from '../../core/register/register.js';
import { compareInScanOrder, type KeyRange } from '../../core/scan/key-range.js';
import type { HeaderEntry, HeaderQuery, RangePage } from '../../ports/store.js';

/** A view of the unflushed changes, taken before the backing store is read. */
export interface UnflushedChanges {
  /** The first keys of the range that the backing store may lack, in scan order: at least `limit` + 1, or all. */
  readonly keys: readonly string[];
  /** Returns a key's unflushed record, null if the record was removed, or undefined if it has not changed. */
  readonly recordOf: (key: string) => ReplicaRecord | null | undefined;
}

/** Returns the records of the first `limit` keys. The page ends no later than `stored`, which may be incomplete. */
export function overlay(
  stored: RangePage<HeaderEntry>,
  { keys, recordOf }: UnflushedChanges,
  range: KeyRange,
  { limit, selects }: HeaderQuery,
): RangePage<HeaderEntry> {
  const entries: HeaderEntry[] = [];
  let [nextStored, nextKey] = [0, 0];
  let last: string | null = null;
  for (let examined = 0; ; examined += 1) {
    const entry = stored.entries[nextStored];
    const added = keys[nextKey];
    const isPastStored =
      added === undefined || (stored.through !== null && compareInScanOrder(range, added, stored.through) > 0);
    if (entry === undefined && isPastStored) return { entries, through: stored.through };
    if (examined === limit) return { entries, through: last };
    const order = entry === undefined ? 1 : added === undefined ? -1 : compareInScanOrder(range, entry.key, added);
    if (order <= 0) nextStored += 1;
    if (order >= 0) nextKey += 1;
    last = order <= 0 ? entry!.key : added!;
    const record = recordOf(last);
    if (record === undefined) entries.push(entry!);
    else if (record !== null)
      entries.push({ key: last, header: record, record: selects?.(last) === true ? record : undefined });
  }
}
