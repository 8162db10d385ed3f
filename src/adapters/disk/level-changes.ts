/** Converts a store's batch to LevelDB changes, and stages its large records for the value files. */
import { sameBallot } from '../../core/register/ballot.js';
import { isDamaged } from '../../core/register/damaged-record.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { hasLargeValue, METADATA_SPACES, type MetadataSpace, type StoreBatch } from '../../ports/store.js';
import { expiryKey, METADATA_ENTRY_PREFIX, RECORD_PREFIX, type LevelDatabase } from './level-database.js';
import type { LevelChange } from './level-writer.js';
import { recordCodec } from './record-codec.js';
import type { ValueFiles } from './value-files.js';
import {
  headerIn,
  pointerIn,
  pointerWithHeader,
  pointerWithNewerHeader,
  pointerWithoutHeader,
} from './value-pointer.js';

const NOTHING = new Uint8Array(0);

/** Each change is valid until the next is requested. An expiry index entry is written atomically with its record. */
export function* changesOf(
  { records, metadata }: StoreBatch,
  database: LevelDatabase,
  values: ValueFiles | undefined,
): Generator<LevelChange> {
  for (const { key, record } of records) {
    if (record === null) yield { key: RECORD_PREFIX + key, value: null };
    else if (isDamaged(record)) yield { key: RECORD_PREFIX + key, value: damagedForm(database, key, record) };
    else yield intactChange(key, record, values);
    const expiresAt = record?.state?.sweepAt ?? 0;
    if (expiresAt > 0) yield { key: expiryKey({ key, expiresAt }), value: NOTHING };
  }
  for (const { space, name, bytes } of metadata) yield { key: metadataKey(space, name), value: bytes };
}

export function metadataKey(space: MetadataSpace, name: string): string {
  return `${METADATA_ENTRY_PREFIX}${METADATA_SPACES.indexOf(space)}${name}`;
}

function intactChange(key: string, record: ReplicaRecord, values: ValueFiles | undefined): LevelChange {
  const encoded = recordCodec.encode(record);
  if (values === undefined || !hasLargeValue(record)) return { key: RECORD_PREFIX + key, value: encoded };
  const location = values.add(key, encoded);
  const value = values.hasHeaders ? pointerWithHeader(key, location, record, encoded) : pointerWithoutHeader(location);
  return { key: RECORD_PREFIX + key, value, encodedBytes: encoded.length };
}

/** Keeps the stored content of the same ballot. It may be the last copy, and its file may only be missing for now. */
function damagedForm(database: LevelDatabase, key: string, record: ReplicaRecord): Uint8Array {
  const pointer = pointerIn(key, database.getSync(RECORD_PREFIX + key));
  return pointer?.hasHeader === true && sameBallot(headerIn(pointer).accepted, record.accepted)
    ? pointerWithNewerHeader(key, pointer, record)
    : recordCodec.encode(record);
}
