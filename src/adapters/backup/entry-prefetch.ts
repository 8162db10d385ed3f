/** Reads the records of a backup's listed keys in order, with several requests in flight. */
import { LIST_BATCH_MAX } from '../../core/defaults.js';
import { isLockQueue, mayBeLockQueue } from '../../core/requests/lock-queue.js';
import { USERS_KEY } from '../../core/access/permissions.js';
import type { RecordsRequest } from '../../ports/admin.js';
import { viewRecord } from '../disk/record-codec.js';
import type { BackupEntry } from './part-files.js';
import type { RecordReader } from './record-reader.js';

const IN_FLIGHT_MAX = 3;
/**
 * The size of the records to request at once. It is below a node's reply limit, because only the first reply to a
 * request is prefetched.
 */
const TARGET_REPLY_BYTES = 1.5 * 1024 * 1024;
const FIRST_REQUEST_KEYS = 32;

type EntryBatches = AsyncGenerator<readonly BackupEntry[], void>;

/** Yields the user accounts, and then the listed keys that have a value and are not the wait queue of a lock. */
export async function* readBackupEntries(pages: AsyncIterable<RecordsRequest>, reader: RecordReader): EntryBatches {
  const users = prefetchFirstBatch(reader.batches({ keys: [USERS_KEY], ballots: [] }));
  const inFlight = [users];
  let requestKeys = FIRST_REQUEST_KEYS;
  async function* oldest(): EntryBatches {
    const batches = inFlight.shift()!;
    for await (const entries of batches) {
      if (batches !== users) requestKeys = keysPerRequest(entries);
      yield entries.filter(({ key, record }) => !(mayBeLockQueue(key) && isLockQueue(key, viewRecord(record).state!)));
    }
  }
  for await (const { keys, ballots } of pages) {
    for (let at = 0; at < keys.length;) {
      if (inFlight.length === IN_FLIGHT_MAX) yield* oldest();
      const end = at + requestKeys;
      inFlight.push(prefetchFirstBatch(reader.batches({ keys: keys.slice(at, end), ballots: ballots.slice(at, end) })));
      at = end;
    }
  }
  while (inFlight.length > 0) yield* oldest();
}

function keysPerRequest(sample: readonly BackupEntry[]): number {
  const bytes = sample.reduce((sum, { record }) => sum + record.length, 0);
  return bytes === 0 ? LIST_BATCH_MAX : Math.ceil((TARGET_REPLY_BYTES * sample.length) / bytes);
}

/** Starts to read the first batch now. */
function prefetchFirstBatch(batches: EntryBatches): EntryBatches {
  const first = batches.next();
  // If an earlier request fails, this one is never awaited.
  first.catch(() => undefined);
  return (async function* () {
    const { done, value } = await first;
    if (done !== true) yield value;
    yield* batches;
  })();
}
