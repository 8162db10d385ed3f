/** Sweeps a schema 1 key index, whose entries can only be deleted one by one. */
import { OPERATION_LIFETIME_MS } from '../../core/defaults.js';
import { hashText } from '../../core/util/hash.js';
import type { SweepResult } from './index-sweep.js';
import { explainTombstones } from './index-tables.js';
import { INDEX_CACHE_TTL_MS } from './key-index.js';
import { filterLiveKeys } from './live-keys.js';
import type { MaintenanceSession } from './maintenance-session.js';
import { valuePreservingStatement } from './schema.js';

const READ_INDEX_ENTRIES = valuePreservingStatement(
  'SELECT key, writetime(listed) AS written FROM fulcrum_keys WHERE bucket = ? AND key > ? LIMIT ?',
);
/** Deletes an index entry at its observed timestamp, so a key that was re-indexed in the meantime survives. */
const DELETE_INDEX_ENTRY = valuePreservingStatement(
  'DELETE FROM fulcrum_keys USING TIMESTAMP ? WHERE bucket = ? AND key = ?',
);

const KEYS_PER_BATCH = 256;
/** Minimum age at which an entry may be deleted. Clients cache younger entries and would not insert them again. */
const DELETABLE_AGE_MS = INDEX_CACHE_TTL_MS + OPERATION_LIFETIME_MS;
/**
 * One key in this many, chosen by hash, is never deleted. A read stops after its LIMIT of entries, at most 2,004, so it
 * crosses about 62,000 tombstones at most. Cassandra fails a read at 100,000.
 */
const KEEP_ONE_KEY_IN = 32;
/** Makes the choice independent of the key's bucket. */
const KEPT_KEY_HASH_SEED = 1;

export async function sweepBuckets(session: MaintenanceSession, buckets: number): Promise<SweepResult> {
  const swept = { examined: 0, removed: 0 };
  const settled = ((await session.nowMs()) - DELETABLE_AGE_MS) * 1_000;
  for (let bucket = 0; bucket < buckets; bucket += 1) {
    for (let after = ''; ;) {
      const rows = await session.all(READ_INDEX_ENTRIES, [bucket, after, KEYS_PER_BATCH]).catch((error: unknown) => {
        throw explainTombstones(error);
      });
      const old = rows.filter(
        ({ key, written }) =>
          Number(written) < settled && hashText(key as string, KEPT_KEY_HASH_SEED) % KEEP_ONE_KEY_IN !== 0,
      );
      const live = new Set(
        await filterLiveKeys(
          session,
          old.map(({ key }) => key as string),
        ),
      );
      const gone = old.filter(({ key }) => !live.has(key as string));
      await session.batches(DELETE_INDEX_ENTRY, [gone.map(({ key, written }) => [written, bucket, key])]);
      session.deps.onProgress({ phase: 'examining', done: (swept.examined += rows.length), unit: 'keys' });
      swept.removed += gone.length;
      if (rows.length < KEYS_PER_BATCH) break;
      after = rows.at(-1)!['key'] as string;
    }
  }
  return swept;
}
