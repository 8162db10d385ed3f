/** Reads the records of a backup's listed keys in order, with several requests in flight. */
import { LIST_BATCH_MAX } from '../../core/defaults.js';
import type { RecordsRequest } from '../../ports/admin.js';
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

/** Yields the records of the listed keys. */
export async function* readListedEntries(pages: AsyncIterable<RecordsRequest>, reader: RecordReader): EntryBatches {
  const inFlight: EntryBatches[] = [];
  let requestKeys = FIRST_REQUEST_KEYS;
  // Only one request is sent before a reply has shown the size of the values.
  let inFlightMax = 1;
  async function* oldest(): EntryBatches {
    for await (const entries of inFlight.shift()!) {
      requestKeys = keysPerRequest(entries);
      inFlightMax = IN_FLIGHT_MAX;
      yield entries;
    }
  }
  for await (const { keys, ballots, withTombstones } of pages) {
    for (let at = 0; at < keys.length;) {
      if (inFlight.length === inFlightMax) yield* oldest();
      const end = at + requestKeys;
      const request = { keys: keys.slice(at, end), ballots: ballots.slice(at, end), withTombstones };
      inFlight.push(prefetchFirstBatch(reader.batches(request)));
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
