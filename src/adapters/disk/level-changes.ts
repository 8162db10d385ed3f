/** Converts a store's batch to LevelDB changes, and stages its large records for the value files. */
import { sameBallot } from '../../core/register/ballot.js';
import { isDamaged } from '../../core/register/damaged-record.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { hasLargeValue, METADATA_SPACES, type MetadataSpace, type StoreBatch } from '../../ports/store.js';
import { expiryKey, METADATA_ENTRY_PREFIX, RECORD_PREFIX, type LevelDatabase } from './level-database.js';
import { readValues } from './level-verified-reads.js';
import type { LevelChange } from './level-writer.js';
import { recordCodec } from './record-codec.js';
import type { ValueFiles } from './value-files.js';
import { headerAsDamagedRecord, decodePointer, encodePointer, pointerWithNewerHeader } from './value-pointer.js';

const EMPTY_VALUE = new Uint8Array(0);

/** Each change is valid until the next is requested. An expiry index entry is written atomically with its record. */
export async function toLevelChanges(
  batch: StoreBatch,
  database: LevelDatabase,
  values: ValueFiles,
): Promise<Iterable<LevelChange>> {
  const damaged = batch.records.filter(({ record }) => isDamaged(record ?? undefined)).map(({ key }) => key);
  const stored =
    damaged.length === 0
      ? []
      : await readValues(
          database,
          damaged.map((key) => RECORD_PREFIX + key),
        );
  return changesOf(batch, new Map(damaged.map((key, at) => [key, stored[at]])), values);
}

/** `stored` is what LevelDB holds for the keys of the damaged records. */
function* changesOf(
  { records, metadata }: StoreBatch,
  stored: ReadonlyMap<string, Uint8Array | undefined>,
  values: ValueFiles,
): Generator<LevelChange> {
  for (const { key, record } of records) {
    if (record === null) yield { key: RECORD_PREFIX + key, value: null };
    else if (isDamaged(record))
      yield { key: RECORD_PREFIX + key, value: encodeDamagedRecord(key, stored.get(key), record) };
    else yield changeForIntactRecord(key, record, values);
    const expiresAt = record?.state?.sweepAt ?? 0;
    if (expiresAt > 0) yield { key: expiryKey({ key, expiresAt }), value: EMPTY_VALUE };
  }
  for (const { space, name, bytes } of metadata) yield { key: metadataKey(space, name), value: bytes };
}

export function metadataKey(space: MetadataSpace, name: string): string {
  return `${METADATA_ENTRY_PREFIX}${METADATA_SPACES.indexOf(space)}${name}`;
}

function changeForIntactRecord(key: string, record: ReplicaRecord, values: ValueFiles): LevelChange {
  const encoded = recordCodec.encode(record);
  if (!hasLargeValue(record)) return { key: RECORD_PREFIX + key, value: encoded };
  const value = encodePointer(key, values.add(key, encoded), record, encoded);
  return { key: RECORD_PREFIX + key, value, encodedBytes: encoded.length };
}

/**
 * Encodes a damaged record. If the stored pointer has the same accepted ballot, only its header is replaced: the value
 * it points to may be the last copy, and a missing value file may come back.
 */
function encodeDamagedRecord(key: string, stored: Uint8Array | undefined, record: ReplicaRecord): Uint8Array {
  const pointer = decodePointer(key, stored);
  return pointer !== undefined && sameBallot(headerAsDamagedRecord(pointer).accepted, record.accepted)
    ? pointerWithNewerHeader(key, pointer, record)
    : recordCodec.encode(record);
}
