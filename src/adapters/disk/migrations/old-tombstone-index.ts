/**
 * Moves the entries of the old tombstone index, which lists keys, into the index that is ordered by time
 * (src/node/repair/tombstone-index.ts). They get time 0, so that no record is read: the collector checks every due
 * entry against its record, and corrects a wrong time.
 */
import { endOfPrefix } from '../../../core/scan/key-range.js';
import type { MetadataChange } from '../../../ports/store.js';
import { metadataKey } from '../level-changes.js';
import type { LevelDatabase } from '../level-database.js';
import { readEntries } from '../level-verified-reads.js';
import type { LevelChange } from '../level-writer.js';
import { WRITE_BATCH_ENTRIES } from '../pointer-scan.js';

const OLD_PREFIX = metadataKey('tombstone', '');
const PREFIX_AT_TIME_0 = '~deleted/00000000000000';

/** Returns the change that replaces a change of the old index. Returns any other change as it is. */
export function migrateMetadataChange(change: MetadataChange): MetadataChange {
  return change.space === 'tombstone' ? { ...change, space: 'place', name: PREFIX_AT_TIME_0 + change.name } : change;
}

export async function hasOldTombstoneIndex(database: LevelDatabase): Promise<boolean> {
  return (await readEntries(database, { gt: OLD_PREFIX, lt: endOfPrefix(OLD_PREFIX) }, 1)).entries.length > 0;
}

/** Yields the writes that move the entries in LevelDB, each with the number of entries so far. */
export async function* tombstoneIndexMoves(
  database: LevelDatabase,
): AsyncGenerator<{ readonly changes: readonly LevelChange[]; readonly moved: number }> {
  for (let after = OLD_PREFIX, moved = 0; ;) {
    const { entries } = await readEntries(database, { gt: after, lt: endOfPrefix(OLD_PREFIX) }, WRITE_BATCH_ENTRIES);
    if (entries.length === 0) return;
    const changes = entries.flatMap(([key, value]): LevelChange[] => [
      { key: metadataKey('place', PREFIX_AT_TIME_0 + key.slice(OLD_PREFIX.length)), value },
      { key, value: null },
    ]);
    moved += entries.length;
    yield { changes, moved };
    after = entries.at(-1)![0];
  }
}
