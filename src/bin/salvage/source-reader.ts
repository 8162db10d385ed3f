/** Reads every key of one surveyed data folder, from LevelDB, the value files and the write-ahead log (WAL). */
import { RECORD_PREFIX } from '../../adapters/disk/level-database.js';
import { recordCodec } from '../../adapters/disk/record-codec.js';
import { byteKey, compareByteKeys, LAST_KEY, type ByteKey } from '../../adapters/salvage/byte-keys.js';
import { newestEntries, type NewestEntry } from '../../adapters/salvage/level-merge.js';
import type { StoredRecords, UnlinkedEntry } from '../../adapters/salvage/stored-records.js';
import { replicationCodec } from '../../adapters/wire/replication-codec.js';
import { PayloadReader } from '../../core/log/payload.js';
import { compareBallots, isNone, NO_BALLOT } from '../../core/register/ballot.js';
import { keyOfLeafIndexName } from '../../core/repair/merkle-tree.js';
import { readBatch } from '../../node/log/batch-codec.js';
import { acceptedOf, withChange, type Copy, type WalChange } from './copy.js';
import { metadataPrefix, type SourceSurvey } from './source-survey.js';

/** Limits the keys of unreadable ranges that are held in memory. The ranges themselves are always listed. */
const NAMED_KEYS_MAX = 1_000_000;
const LEAF_INDEX_NAME = /^[0-9a-f]{8}/;

/** What is known of a key besides its entry in LevelDB. */
interface Traces {
  changes?: WalChange[];
  /** Whether the Merkle leaf index lists the key. */
  isIndexed?: boolean;
  unlinked?: UnlinkedEntry;
}

/** Yields the keys in order. */
export async function* copiesOf(survey: SourceSurvey, records: StoredRecords): AsyncGenerator<[ByteKey, Copy]> {
  const traces = await tracesOf(survey, records);
  const traced = [...traces.keys()].sort((a, b) => compareByteKeys(b, a));
  function* tracedBefore(key: ByteKey): Generator<[ByteKey, Copy]> {
    while (traced.length > 0 && traced.at(-1)! <= key) {
      const one = traced.pop()!;
      if (one !== key) yield [one, copyOf(survey, records, one, undefined, traces.get(one))];
    }
  }
  for await (const page of newestEntries(survey.level, RECORD_PREFIX))
    for (const entry of page) {
      const key = entry.key.slice(RECORD_PREFIX.length);
      for (const copy of tracedBefore(key)) yield copy;
      yield [key, copyOf(survey, records, key, entry, traces.get(key))];
    }
  yield* tracedBefore(LAST_KEY);
}

function copyOf(
  { gaps, checkpoint, lastMissing }: SourceSurvey,
  records: StoredRecords,
  key: ByteKey,
  entry: NewestEntry | undefined,
  { changes = [], isIndexed, unlinked }: Traces = {},
): Copy {
  const stored = entry?.value && records.read(key, entry.value);
  const isCurrent = !(entry ? entry.mayBeHidden : gaps.has(key));
  const isIntact = isCurrent && stored?.unread === undefined;
  const isWalComplete = lastMissing <= checkpoint;
  let copy: Copy = { ...stored, isCertain: isCurrent && isWalComplete };
  if (isIndexed && !entry) copy = { ...copy, unread: NO_BALLOT };
  if (!isIntact || !isWalComplete) copy = withUnlinked(copy, unlinked, records);
  for (const change of changes)
    if (change.position > checkpoint || !isIntact) copy = withChange(copy, change, change.position > lastMissing);
  return withUnreadResolved(copy);
}

function withUnlinked(copy: Copy, unlinked: UnlinkedEntry | undefined, records: StoredRecords): Copy {
  if (unlinked === undefined || compareBallots(unlinked.accepted, acceptedOf(copy)) <= 0) return copy;
  const record = records.readUnlinked(unlinked);
  return record === undefined ? copy : { ...copy, record, isUnlinked: true };
}

/** An unreadable record no longer matters if the same or a newer one was found elsewhere. */
function withUnreadResolved(copy: Copy): Copy {
  if (copy.unread === undefined) return copy;
  if (isNone(copy.unread)) return { ...copy, isCertain: false };
  return compareBallots(acceptedOf(copy), copy.unread) >= 0 ? { ...copy, unread: undefined } : copy;
}

async function tracesOf(survey: SourceSurvey, records: StoredRecords): Promise<Map<ByteKey, Traces>> {
  const { level, gaps, checkpoint, lastMissing } = survey;
  const traces = new Map<ByteKey, Traces>();
  const of = (key: ByteKey): Traces => traces.get(key) ?? traces.set(key, {}).get(key)!;
  for (const [key, change] of walChanges(survey)) {
    const known = of(byteKey(key));
    if (known.changes === undefined || ('record' in change && change.position > lastMissing)) known.changes = [change];
    else known.changes.push(change);
  }
  const sizeMax = traces.size + NAMED_KEYS_MAX;
  const fits = (key: ByteKey): boolean => traces.size < sizeMax || traces.has(key);
  const arePointersLost = level.damagedLogs.length > 0 && lastMissing > checkpoint;
  if (gaps.spans.length > 0 || arePointersLost)
    for await (const found of records.unlinked((key) => (arePointersLost || gaps.has(key)) && fits(key))) {
      const known = of(found.key);
      if (compareBallots(found.accepted, known.unlinked?.accepted ?? NO_BALLOT) > 0) known.unlinked = found;
    }
  if (gaps.spans.length > 0) for await (const key of indexedInGaps(survey)) if (fits(key)) of(key).isIndexed = true;
  return traces;
}

function* walChanges({ wal }: SourceSurvey): Generator<[string, WalChange]> {
  for (const { position, payload } of wal.entries) {
    const { frames, records } = readBatch(new PayloadReader(payload), recordCodec);
    for (const frame of frames) {
      const { context, messages } = replicationCodec.unpack(frame);
      for (const message of messages) yield [message.key, { position, message, context }];
    }
    for (const { key, record } of records) yield [key, { position, record }];
  }
}

/** The leaf index is stored apart from the records, so it still names the keys of an unreadable block. */
async function* indexedInGaps({ level, gaps }: SourceSurvey): AsyncGenerator<ByteKey> {
  const prefix = metadataPrefix('place');
  for await (const page of newestEntries(level, prefix))
    for (const { key, value } of page) {
      const name = key.slice(prefix.length);
      if (value !== undefined && LEAF_INDEX_NAME.test(name) && gaps.has(keyOfLeafIndexName(name)))
        yield keyOfLeafIndexName(name);
    }
}
