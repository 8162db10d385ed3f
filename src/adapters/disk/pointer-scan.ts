/** Finds pointers by reading LevelDB in key order, for the jobs that cannot rely on a value file's content. */
import { RECORD_PREFIX, RECORDS_END, type LevelDatabase } from './level-database.js';
import { readEntries } from './level-verified-reads.js';
import type { EntryLocation } from './value-entry.js';

/**
 * Size limits of one batch of rewritten pointers. They match the limits of a checkpoint's batches, which share the
 * write queue.
 */
export const WRITE_BATCH_ENTRIES = 2_048;
export const WRITE_BATCH_BYTES = 4 * 1024 * 1024;

export interface KeyAndLocation {
  readonly key: string;
  readonly location: EntryLocation;
}

interface PointerBatch {
  readonly pointers: readonly KeyAndLocation[];
  /** The number of records that the scan has read so far. */
  readonly scanned: number;
}

/**
 * Yields the pointers for which `select` returns a location, at most one write's worth at a time. A batch may be empty.
 */
export async function* pointerBatches(
  database: LevelDatabase,
  select: (key: string, stored: Uint8Array) => EntryLocation | undefined,
): AsyncGenerator<PointerBatch> {
  for (let after = RECORD_PREFIX, more = true, scanned = 0; more;) {
    const { entries, isCut } = await readEntries(
      database,
      { gt: after, lt: RECORDS_END },
      WRITE_BATCH_ENTRIES,
      WRITE_BATCH_BYTES,
    );
    const pointers: KeyAndLocation[] = [];
    let bytes = 0;
    for (const [prefixed, stored] of entries) {
      scanned += 1;
      const key = prefixed.slice(RECORD_PREFIX.length);
      const location = select(key, stored);
      if (location === undefined) continue;
      pointers.push({ key, location });
      if ((bytes += location.recordBytes) < WRITE_BATCH_BYTES) continue;
      yield { pointers: pointers.splice(0), scanned };
      bytes = 0;
    }
    yield { pointers, scanned };
    more = isCut || entries.length === WRITE_BATCH_ENTRIES;
    after = entries.at(-1)?.[0] ?? after;
  }
}
