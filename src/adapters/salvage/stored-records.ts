/** Decodes the records of a damaged store, following their pointers into the value files. */
import { closeSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { NO_BALLOT, type Ballot } from '../../core/register/ballot.js';
import { isDamaged } from '../../core/register/damaged-record.js';
import type { ReplicaRecord } from '../../core/register/register.js';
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
import { pointerIn, recordAt } from '../disk/value-pointer.js';
import { byteKey, textKey, type ByteKey } from './byte-keys.js';
import { hasCode, isBadSector, numberedFiles, numberOf, readDamagedFile } from './damaged-file.js';

const OPEN_FILES_MAX = 64;

/** An intact entry of a value file, which may be garbage. */
export interface UnlinkedEntry extends EntryLocation {
  readonly key: ByteKey;
  readonly accepted: Ballot;
}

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
    const pointer = unlessMalformed(() => pointerIn(textKey(key), stored));
    const entry = pointer && this.#entryAt(pointer);
    const record = unlessMalformed(() =>
      pointer === undefined ? decodeStoredRecord(stored) : recordAt(textKey(key), pointer, entry, decodeRecord),
    );
    if (record !== undefined && !isDamaged(record)) return { record };
    const file = pointer === undefined ? '' : nameOf(pointer.file);
    this.unreadByFile.set(file, (this.unreadByFile.get(file) ?? 0) + 1);
    return { unread: record?.accepted ?? NO_BALLOT };
  }

  /** Finds records without the help of pointers, in the newest file first. */
  async *unlinked(isWanted: (key: ByteKey) => boolean): AsyncGenerator<UnlinkedEntry> {
    for (const name of (await numberedFiles(this.folder, /^\d+\.val$/)).reverse()) {
      const { bytes } = await readDamagedFile(join(this.folder, name));
      for (let offset = 0; offset + ENTRY_HEAD_BYTES < bytes.length;) {
        const found = intactEntryAt(bytes, numberOf(name), offset);
        if (found !== undefined && isWanted(found.key)) yield found;
        offset += found?.length ?? 1;
      }
    }
  }

  readUnlinked(found: UnlinkedEntry): ReplicaRecord | undefined {
    const entry = this.#entryAt(found);
    return entry && unlessMalformed(() => decodeRecord(recordOfEntry(textKey(found.key), entry, found)));
  }

  close(): void {
    for (const descriptor of this.#descriptors.values()) closeSync(descriptor);
    this.#descriptors.clear();
  }

  #entryAt({ file, offset, length }: EntryLocation): Buffer | undefined {
    try {
      if (!this.#descriptors.has(file)) {
        if (this.#descriptors.size === OPEN_FILES_MAX) this.close();
        this.#descriptors.set(file, openSync(join(this.folder, nameOf(file)), 'r'));
      }
      const entry = Buffer.allocUnsafe(length);
      return readSync(this.#descriptors.get(file)!, entry, 0, length, offset) === length ? entry : undefined;
    } catch (error) {
      if (hasCode(error, 'ENOENT') || isBadSector(error)) return undefined;
      throw error;
    }
  }
}

function intactEntryAt(content: Buffer, file: number, offset: number): UnlinkedEntry | undefined {
  const length = content.readUInt32LE(offset);
  if (length <= ENTRY_HEAD_BYTES || offset + length > content.length) return undefined;
  const entry = entryAt(content, offset);
  if (keyEndOf(entry) >= length) return undefined;
  const location = { file, offset, length, recordBytes: VALUE_FILE_BYTES };
  const record = unlessMalformed(() => decodeRecord(recordOfEntry(keyOfEntry(entry), entry, location)));
  return record && { ...location, key: byteKey(keyOfEntry(entry)), accepted: record.accepted };
}

function unlessMalformed<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch {
    return undefined;
  }
}

function nameOf(file: number): string {
  return `${String(file).padStart(6, '0')}.val`;
}
