/** Reads records and their headers from LevelDB. It follows a pointer into the value files only if it has to. */
import type { RecordHeader, ReplicaRecord } from '../../core/register/register.js';
import { compareInScanOrder } from '../../core/scan/key-range.js';
import type { HeaderEntry, HeaderQuery, RangePage, RecordPage, StoreEntry } from '../../ports/store.js';
import { RECORD_PREFIX, type LevelDatabase } from './level-database.js';
import type { Bounds } from './level-iterator.js';
import { LevelReader } from './level-reader.js';
import { readEntries, readValues } from './level-verified-reads.js';
import { decodeStoredRecord, viewRecord } from './record-codec.js';
import { damagedRecord } from './store-failures.js';
import { decodePointer, recordAt, recordHeaderIn, type ValuePointer } from './value-pointer.js';
import type { ValueReader } from './value-reader.js';

/** A page ends once more than this has been read for it, which bounds its memory if values are large. */
const READ_BYTES_MAX = 4 * 1024 * 1024;

type Decode = typeof viewRecord;

/** What LevelDB holds for a key. */
interface StoredEntry {
  readonly key: string;
  readonly bytes: Uint8Array | undefined;
  readonly pointer: ValuePointer | undefined;
  /** False if the caller needs only the header. */
  readonly isSelected: boolean;
}

const selectEveryKey = (): boolean => true;

export class LevelRecords {
  readonly #reader: LevelReader;

  constructor(
    private readonly database: LevelDatabase,
    private readonly values: ValueReader,
  ) {
    this.#reader = new LevelReader(database);
  }

  async read(keys: readonly string[]): Promise<(ReplicaRecord | undefined)[]> {
    return this.#decode(await this.#lookUp(keys, true), decodeStoredRecord);
  }

  async readHeaders(keys: readonly string[]): Promise<(RecordHeader | undefined)[]> {
    const found = await this.#lookUp(keys, false);
    const records = await this.#decode(found, viewRecord);
    return found.map(({ pointer }, at) => records[at] ?? (pointer && recordHeaderIn(pointer)));
  }

  async scan(bounds: Bounds, limit: number): Promise<RecordPage> {
    const { entries, through } = await this.#list(bounds, { limit, selects: selectEveryKey });
    const records = await this.#decode(entries, decodeStoredRecord);
    return {
      entries: entries.map(({ key }, at): StoreEntry => ({ key, record: records[at]! })),
      more: through !== null,
    };
  }

  async headers(bounds: Bounds, query: HeaderQuery): Promise<RangePage<HeaderEntry>> {
    const { entries, through } = await this.#list(bounds, query);
    const records = await this.#decode(entries, viewRecord);
    const entryOf = ({ key, pointer, isSelected }: StoredEntry, at: number): HeaderEntry => ({
      key,
      header: records[at] ?? recordHeaderIn(pointer!),
      record: isSelected ? records[at] : undefined,
    });
    return { entries: entries.map(entryOf), through };
  }

  async #lookUp(keys: readonly string[], isSelected: boolean): Promise<StoredEntry[]> {
    const prefixed = keys.map((key) => RECORD_PREFIX + key);
    const found = await readValues(this.database, prefixed, () => this.#reader.read(prefixed));
    return keys.map((key, at) => ({ key, bytes: found[at], pointer: decodePointer(key, found[at]), isSelected }));
  }

  async #list(bounds: Bounds, query: HeaderQuery): Promise<RangePage<StoredEntry>> {
    const { limit, bytesMax = Infinity, selects, countsAll = selects === undefined } = query;
    // Read one record beyond the limit, to find out whether the range continues.
    const found = await readEntries(this.database, bounds, limit + 1, Math.min(bytesMax, READ_BYTES_MAX));
    const entries: StoredEntry[] = [];
    const selectsNext = createSelector(bounds, query);
    let [counted, toRead] = [0, 0];
    for (const [prefixed, bytes] of found.entries) {
      if (entries.length === limit || counted > bytesMax || toRead > READ_BYTES_MAX) break;
      const key = prefixed.slice(RECORD_PREFIX.length);
      const stored = { key, bytes, pointer: decodePointer(key, bytes), isSelected: selectsNext(key) };
      entries.push(stored);
      if (countsAll || stored.isSelected) counted += stored.pointer?.recordBytes ?? bytes.length;
      toRead += pointerToFollow(stored)?.recordBytes ?? 0;
    }
    return { entries, through: found.isCut || entries.length < found.entries.length ? entries.at(-1)!.key : null };
  }

  /** Returns undefined for a missing key, and for a pointer that need not be followed. */
  async #decode(found: readonly StoredEntry[], decode: Decode): Promise<(ReplicaRecord | undefined)[]> {
    const followed = found.map(pointerToFollow);
    const entries = await this.values.read(followed);
    return found.map(({ key, bytes, pointer }, at) => {
      if (pointer === undefined) return bytes && decodeRecordOfKey(key, bytes, decode);
      return followed[at] && recordAt(key, pointer, entries[at], decode);
    });
  }
}

/** Returns a filter to call once with each stored key, in scan order. It rejects those that `mergedKeys` displace. */
function createSelector(bounds: Bounds, { limit, selects, mergedKeys = [] }: HeaderQuery): (key: string) => boolean {
  let [pageLength, nextMerged] = [0, 0];
  return (key) => {
    while (nextMerged < mergedKeys.length && compareInScanOrder(bounds, mergedKeys[nextMerged]!, key) <= 0)
      if (mergedKeys[nextMerged++] !== key) pageLength += 1;
    pageLength += 1;
    return pageLength <= limit && selects?.(key) === true;
  };
}

function pointerToFollow({ pointer, isSelected }: StoredEntry): ValuePointer | undefined {
  return isSelected ? pointer : undefined;
}

function decodeRecordOfKey(key: string, bytes: Uint8Array, decode: Decode): ReplicaRecord {
  try {
    // LevelDB returns Buffers, which would deoptimize the decoders that V8 compiled for plain Uint8Arrays.
    return decode(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length));
  } catch (cause) {
    throw damagedRecord(key, cause);
  }
}
