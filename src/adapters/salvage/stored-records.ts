/** Decodes the records of a damaged store, following their pointers into the value files. */
import { closeSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { NO_BALLOT, type Ballot } from '../../core/register/ballot.js';
import { isDamaged } from '../../core/register/damaged-record.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { isDiskError, isUnreadable } from '../disk/disk-errors.js';
import { decodeOldPointer } from '../disk/migrations/old-pointers.js';
import { decodeRecord, decodeStoredRecord } from '../disk/record-codec.js';
import {
  ENTRY_HEAD_BYTES,
  entryAt,
  keyEndOf,
  keyOfEntry,
  recordOfEntry,
  type EntryLocation,
} from '../disk/value-entry.js';
import { VALUE_FILE_BYTES } from '../disk/value-files.js';
import { decodePointer, recordAt } from '../disk/value-pointer.js';
import { byteKey, textKey, type ByteKey } from './byte-keys.js';
import { numberedFiles, readDamagedFile } from './damaged-file.js';

const OPEN_FILES_MAX = 64;

/** `unread` is the accepted ballot of an unreadable record, or none if that is unknown. */
interface StoredRecord {
  readonly record?: ReplicaRecord;
  readonly unread?: Ballot;
}

export class StoredRecords {
  /** The number of unreadable records in each value file. Those in LevelDB's own files count under the empty name. */
  readonly unreadByFile = new Map<string, number>();
  readonly #descriptors = new Map<number, number>();

  constructor(private readonly folder: string) {}

  /** `stored` is the key's value in LevelDB. */
  read(key: ByteKey, stored: Uint8Array): StoredRecord {
    const pointer = tryDecode(() => decodePointer(textKey(key), stored));
    const location = pointer ?? decodeOldPointer(stored);
    const entry = location && this.#entryAt(location);
    const record = tryDecode(() => {
      if (pointer !== undefined) return recordAt(textKey(key), pointer, entry, decodeRecord);
      return location ? decodeRecord(recordOfEntry(textKey(key), entry, location)) : decodeStoredRecord(stored);
    });
    if (record !== undefined && !isDamaged(record)) return { record };
    const file = location === undefined ? '' : valueFileName(location.file);
    this.unreadByFile.set(file, (this.unreadByFile.get(file) ?? 0) + 1);
    return { unread: record?.accepted ?? NO_BALLOT };
  }

  /** Yields the key and the encoded record of every intact entry in the value files, including garbage. */
  async *unlinked(): AsyncGenerator<[ByteKey, Uint8Array]> {
    for (const name of await numberedFiles(this.folder, /^\d+\.val$/)) {
      const { bytes } = await readDamagedFile(join(this.folder, name));
      for (let offset = 0; offset + ENTRY_HEAD_BYTES < bytes.length;) {
        const entry = entryAt(bytes, offset);
        const record = entry.length === bytes.readUInt32LE(offset) ? intactRecordIn(entry) : undefined;
        if (record !== undefined) yield [byteKey(keyOfEntry(entry)), record];
        offset += record === undefined ? 1 : entry.length;
      }
    }
  }

  close(): void {
    for (const descriptor of this.#descriptors.values()) closeSync(descriptor);
    this.#descriptors.clear();
  }

  #entryAt({ file, offset, length }: EntryLocation): Buffer | undefined {
    try {
      if (!this.#descriptors.has(file)) {
        if (this.#descriptors.size === OPEN_FILES_MAX) this.close();
        this.#descriptors.set(file, openSync(join(this.folder, valueFileName(file)), 'r'));
      }
      const entry = Buffer.allocUnsafe(length);
      return readSync(this.#descriptors.get(file)!, entry, 0, length, offset) === length ? entry : undefined;
    } catch (error) {
      if (isDiskError(error, 'missing') || isUnreadable(error)) return undefined;
      throw error;
    }
  }
}

function intactRecordIn(entry: Buffer): Uint8Array | undefined {
  if (entry.length <= ENTRY_HEAD_BYTES || keyEndOf(entry) >= entry.length) return undefined;
  // Without a pointer, only a limit of the record's size is known.
  const location = { file: 0, offset: 0, length: entry.length, recordBytes: VALUE_FILE_BYTES };
  return tryDecode(() => {
    const encoded = recordOfEntry(keyOfEntry(entry), entry, location);
    decodeRecord(encoded);
    return encoded;
  });
}

function tryDecode<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch {
    return undefined;
  }
}

function valueFileName(file: number): string {
  return `${String(file).padStart(6, '0')}.val`;
}
