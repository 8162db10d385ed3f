/** Divides the files of a store that was moved aside into byte ranges, and names the records in each. */
import { basename, join } from 'node:path';
import { crc32 } from 'node:zlib';
import { metadataKey } from '../../adapters/disk/level-changes.js';
import { EXPIRY_PREFIX, RECORD_PREFIX } from '../../adapters/disk/level-database.js';
import { isIntactInSteps, TRAILER_BYTES } from '../../adapters/disk/level-table-check.js';
import { UNDO_FOLDER } from '../../adapters/disk/level-undo.js';
import { metadataCodec } from '../../adapters/disk/metadata-codec.js';
import { decodeOldPointer } from '../../adapters/disk/migrations/old-pointers.js';
import { decodeRecord, decodeStoredRecord, recordCodec } from '../../adapters/disk/record-codec.js';
import { entryAt, keyOfEntry, recordOfEntry } from '../../adapters/disk/value-entry.js';
import { VALUE_FILE_BYTES } from '../../adapters/disk/value-files.js';
import { decodePointer, headerAsDamagedRecord } from '../../adapters/disk/value-pointer.js';
import { textKey } from '../../adapters/salvage/byte-keys.js';
import { fileNumberOf, numberedFiles } from '../../adapters/salvage/damaged-file.js';
import { dataBlocksOf, entriesOfBlock } from '../../adapters/salvage/table-blocks.js';
import { replicationCodec } from '../../adapters/wire/replication-codec.js';
import { entriesIn, ENTRY_HEAD_BYTES } from '../../core/log/entry.js';
import { PayloadReader } from '../../core/log/payload.js';
import { successor } from '../../core/register/ballot.js';
import { incarnationAt } from '../../core/register/packed-numbers.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { readBatch } from '../../node/log/batch-codec.js';
import type { OldRecord } from '../../node/repair/redundancy-check.js';
import { surveySource } from './source-survey.js';

interface SizedRecord extends OldRecord {
  /** Estimates the size of a replica's copy. */
  readonly bytes: number;
}

export interface Extent {
  readonly start: number;
  readonly end: number;
  /** Undefined if the extent holds something else that must stay. */
  readonly records: readonly SizedRecord[] | undefined;
}

export interface RecordFile {
  readonly path: string;
  /** Throws if a part of the file is damaged, possibly after some extents. */
  readonly extentsOf: (content: Buffer) => Iterable<Extent> | AsyncIterable<Extent>;
}

const HINT_PREFIX = metadataKey('hint', '');
/** These entries are derived from the records. */
const INDEX_PREFIXES = [EXPIRY_PREFIX, metadataKey('place', ''), metadataKey('tombstone', '')];

/** Yields the value files, the tables and, unless it is damaged, the write-ahead log (WAL). */
export async function* recordFilesOf(folder: string): AsyncGenerator<RecordFile> {
  const list = async (part: string, pattern: RegExp, extentsOf: RecordFile['extentsOf']): Promise<RecordFile[]> =>
    (await numberedFiles(join(folder, part), pattern)).map((name) => ({ path: join(folder, part, name), extentsOf }));
  yield* await list('store', /^\d+\.val$/, valueFileExtents);
  // The undo folder may have a hard link to a table, whose space is free only once both names are pruned.
  const links = await list(join('store', UNDO_FOLDER), /^\d+\.(?:ldb|table)$/, tableExtents);
  const tables = [...(await list('store', /^\d+\.ldb$/, tableExtents)), ...links];
  yield* tables.sort((a, b) => fileNumberOf(basename(a.path)) - fileNumberOf(basename(b.path)));
  const checkpoint = await surveySource(folder).then((survey) =>
    survey.lastMissing <= survey.checkpoint ? survey.checkpoint : 0,
  );
  if (checkpoint > 0) yield* await list('log', /^\d+\.log$/, (segment) => walExtents(segment, checkpoint));
}

function* valueFileExtents(content: Buffer): Generator<Extent> {
  for (let start = 0; start < content.length;) {
    const entry = entryAt(content, start);
    const [key, end] = [keyOfEntry(entry), start + entry.length];
    const location = { file: 0, offset: start, length: entry.length, recordBytes: VALUE_FILE_BYTES };
    yield { start, end, records: oldRecords(key, decodeRecord(recordOfEntry(key, entry, location))) };
    start = end;
  }
}

async function* tableExtents(table: Buffer): AsyncGenerator<Extent> {
  if (!(await isIntactInSteps(table))) throw new Error('the table does not match its checksums');
  for (const block of dataBlocksOf(table)) {
    const start = block!.byteOffset - table.byteOffset;
    const found = entriesOfBlock(block!).map(({ key, value }) => recordsInEntry(textKey(key), value));
    // The block includes the first byte of its trailer.
    yield { start, end: start + block!.length + TRAILER_BYTES - 1, records: flatIfAllKnown(found) };
  }
}

/** Only entries before the checkpoint may go, because `salvage` needs the others to see that the WAL is complete. */
function* walExtents(segment: Buffer, checkpoint: number): Generator<Extent> {
  if (segment.length < ENTRY_HEAD_BYTES) return;
  for (const { position, payload, end } of entriesIn(segment, incarnationAt(segment, 0), (bytes) => crc32(bytes))) {
    const records = position < checkpoint ? recordsInBatch(payload) : undefined;
    yield { start: end - payload.length - ENTRY_HEAD_BYTES, end, records };
  }
}

function recordsInBatch(payload: Uint8Array): SizedRecord[] | undefined {
  const { frames, records, metadata } = readBatch(new PayloadReader(payload), recordCodec);
  const ownerWrites = frames.flatMap((frame) => replicationCodec.unpack(frame).messages);
  // LevelDB has the metadata from before the checkpoint. Only a hint or a conflict holds a value.
  const values = metadata.filter(({ space }) => space === 'hint' || space === 'conflict');
  return flatIfAllKnown([
    // An owner write need not create a version, and every higher ballot includes the write if it was chosen.
    ownerWrites.map(({ key, parent }) => ({
      key,
      accepted: successor(parent),
      writtenAt: 0,
      bytes: payload.length / ownerWrites.length,
    })),
    ...records.map(({ key, record }) => (record === null ? [] : oldRecords(key, record))),
    ...values.map(({ space, name, bytes }) => recordsInEntry(metadataKey(space, name), bytes ?? undefined)),
  ]);
}

function recordsInEntry(name: string, value: Uint8Array | undefined): SizedRecord[] | undefined {
  if (INDEX_PREFIXES.some((prefix) => name.startsWith(prefix))) return [];
  if (name.startsWith(HINT_PREFIX)) {
    const hint = value && metadataCodec.unpackHint(value);
    return hint === undefined ? [] : oldRecords(hint.key, { accepted: hint.ballot, state: hint.state });
  }
  if (!name.startsWith(RECORD_PREFIX)) return undefined;
  if (value === undefined) return [];
  if (decodeOldPointer(value) !== undefined) return undefined;
  const key = name.slice(RECORD_PREFIX.length);
  const pointer = decodePointer(key, value);
  if (pointer === undefined) return oldRecords(key, decodeStoredRecord(value));
  return oldRecords(key, headerAsDamagedRecord(pointer), pointer.recordBytes);
}

/** A record without a state holds only a promise, which ended with the node's vote. */
function oldRecords(
  key: string,
  { accepted, state }: Pick<ReplicaRecord, 'accepted' | 'state'>,
  bytes?: number,
): SizedRecord[] {
  return state === null ? [] : [{ key, accepted, writtenAt: state.version.time, bytes: bytes ?? state.size }];
}

function flatIfAllKnown(lists: readonly (SizedRecord[] | undefined)[]): SizedRecord[] | undefined {
  return lists.every((list) => list !== undefined) ? lists.flat() : undefined;
}
