/** A node's LevelDB store, which receives the records checkpointed from the write-ahead log. */
import { closedFailure } from '../../core/errors.js';
import type { Micros } from '../../core/register/ballot.js';
import { endOfPrefix, type KeyRange } from '../../core/scan/key-range.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import {
  type Done,
  hasLargeValue,
  METADATA_SPACES,
  type Expiry,
  type MetadataEntry,
  type MetadataSpace,
  NO_ENTRIES,
  type RangePage,
  type RecordPage,
  type Store,
  type StoreBatch,
  type StoreEntry,
} from '../../ports/store.js';
import { CodecError } from '../wire/codec-error.js';
import {
  expiriesFrom,
  expiryKey,
  parseExpiryKey,
  EXPIRY_PREFIX,
  METADATA_ENTRY_PREFIX,
  openLevelDatabase,
  RECORD_PREFIX,
  RECORDS_END,
  WRITE_BUFFER_BYTES,
  type LevelDatabase,
  type LevelTuning,
  type OpenedDatabase,
} from './level-database.js';
import { LevelCompactor, type CompactionOptions } from './level-compactor.js';
import { readEntries, type Bounds } from './level-iterator.js';
import { LevelReader } from './level-reader.js';
import { LevelWriter, type LevelChange, type MakeChanges } from './level-writer.js';
import { syncFolder } from './private-files.js';
import { decodeRecord, recordCodec, viewRecord } from './record-codec.js';
import { damagedRecord, openFailure, readFailure, writeFailure } from './store-failures.js';
import { ValueCollector } from './value-collector.js';
import { pointerIn } from './value-entry.js';
import { ValueFiles } from './value-files.js';
import { ValueReader } from './value-reader.js';
import { LISTED_BYTES_MAX } from '../../core/defaults.js';

export interface LevelStoreOptions extends LevelTuning {
  /** The folder reserved for LevelDB's files. It is created if missing. */
  readonly folder: string;
  /** Enables background compaction. */
  readonly compaction?: CompactionOptions | undefined;
  /**
   * Returns whether the store may start to use value files; a store that has some keeps using them. `remove` moves
   * their records back into LevelDB while the store opens.
   */
  readonly valueFiles?: (() => boolean) | 'remove' | undefined;
  /** Is asked before `remove` takes effect, and can veto it. */
  readonly mayConvert?: (store: Store) => Promise<boolean>;
}

/** A store that may only be read until {@link confirm} resolves. Closing it before then leaves its files unchanged. */
interface ProvisionalStore extends Store {
  /** Declares the store complete, which lets it delete and compact files. */
  confirm(): Promise<void>;
}

/** Throws {@link FulcrumError} if the folder is locked, read-only, damaged or in an unsupported format. */
export async function openProvisionalStore(options: LevelStoreOptions): Promise<ProvisionalStore> {
  const store = new LevelStore(await openLevelDatabase(options.folder, options), options);
  await store.open().catch((error: unknown) => closeAndThrow(store, options.folder, error));
  return store;
}

/** Opens a store that has no write-ahead log to be checked against. Throws like {@link openProvisionalStore}. */
export async function openLevelStore(options: LevelStoreOptions): Promise<Store> {
  const store = await openProvisionalStore(options);
  await store.confirm().catch((error: unknown) => closeAndThrow(store, options.folder, error));
  return store;
}

async function closeAndThrow(store: Store, folder: string, error: unknown): Promise<never> {
  await store.close();
  throw openFailure(folder, error);
}

/**
 * On macOS, LevelDB 1.20 syncs with plain fsync, which leaves the data in the drive's cache. Node's fsync uses
 * F_FULLFSYNC, which flushes that whole cache, so a checkpoint is durable before its log segment is reused.
 */
const NEEDS_DRIVE_FLUSH = process.platform === 'darwin';

/** A page of a scan ends once it exceeds this size, which bounds its memory if values are large. */
const SCAN_BYTES_MAX = 4 * 1024 * 1024;

const NO_RECORDS: RecordPage = { entries: [], more: false };

class LevelStore implements ProvisionalStore {
  readonly #opened: OpenedDatabase;
  readonly #options: LevelStoreOptions;
  readonly #database: LevelDatabase;
  readonly #folder: string;
  readonly #reader: LevelReader;
  readonly #writer: LevelWriter;
  readonly #values: ValueFiles;
  readonly #valueReader: ValueReader;
  readonly #mayStartValueFiles: () => boolean;
  /** Reads in flight, which may hold pointers into any value file. */
  readonly #reads = new Set<Promise<unknown>>();
  #compactor: LevelCompactor | undefined;
  /** Resolves when all queued writes have completed. */
  #written = Promise.resolve();
  #failure: Error | undefined;
  #closing: Promise<void> | undefined;

  constructor(opened: OpenedDatabase, options: LevelStoreOptions) {
    const [{ database }, { folder, valueFiles }] = [opened, options];
    this.#opened = opened;
    this.#options = options;
    this.#database = database;
    this.#folder = folder;
    this.#reader = new LevelReader(database);
    this.#writer = new LevelWriter(database);
    this.#values = new ValueFiles(folder);
    this.#valueReader = new ValueReader(this.#values);
    this.#mayStartValueFiles = typeof valueFiles === 'function' ? valueFiles : () => false;
  }

  open(): Promise<void> {
    return this.#values.open(this.#database, this.#options.onVerified);
  }

  async confirm(): Promise<void> {
    const { folder, compaction, valueFiles, onVerified, writeBufferBytes = WRITE_BUFFER_BYTES } = this.#options;
    const [database, values] = [this.#database, this.#values];
    await this.#opened.confirm();
    await values.deleteUnlisted();
    const write = (make: MakeChanges): Promise<void> =>
      new Promise((resolve, reject) => this.#change(make, (error) => (error === null ? resolve() : reject(error))));
    const collector = new ValueCollector({
      database,
      values,
      write,
      readsEnded: () => Promise.allSettled(this.#reads),
    });
    if (valueFiles === 'remove' && (await this.#options.mayConvert?.(this)) !== false)
      await collector.removeFiles(onVerified);
    this.#compactor =
      compaction && new LevelCompactor({ ...compaction, database, folder, writeBufferBytes, write, collector });
  }

  read(keys: readonly string[], done: Done<readonly (ReplicaRecord | undefined)[]>): void {
    this.#answer(this.#readAll(keys), done, []);
  }

  write(batch: StoreBatch, done: (error: Error | null) => void): void {
    const values = this.#values.files.size > 0 || this.#mayStartValueFiles() ? this.#values : undefined;
    this.#change(
      () => changesOf(batch, values),
      (error) => {
        if (error === null) this.#compactor?.changed(batch);
        done(error);
      },
    );
  }

  range(range: KeyRange, limit: number, done: Done<RangePage>): void {
    this.#answer(this.#readRange(range, limit), done, NO_ENTRIES);
  }

  scan(after: string, limit: number, done: Done<RecordPage>): void {
    const bounds = { gt: RECORD_PREFIX + after, lt: RECORDS_END };
    this.#answer(this.#readPage(bounds, limit, SCAN_BYTES_MAX, decodeRecord), done, NO_RECORDS);
  }

  metadata(
    space: MetadataSpace,
    prefix: string,
    after: string,
    limit: number,
    done: Done<readonly MetadataEntry[]>,
  ): void {
    this.#answer(this.#listMetadata(space, prefix, after, limit), done, []);
  }

  expiring(after: Expiry | null, until: Micros, limit: number, done: Done<readonly Expiry[]>): void {
    this.#answer(this.#listExpiries(after, until, limit), done, []);
  }

  forgetExpiries(expiries: readonly Expiry[], done: (error: Error | null) => void): void {
    this.#change(() => expiries.map((expiry) => ({ key: expiryKey(expiry), value: null })), done);
  }

  /** Waits for queued writes and rejects later calls. */
  close(): Promise<void> {
    this.#closing ??= Promise.all([this.#written, this.#compactor?.stop()]).then(async () => {
      await Promise.allSettled(this.#reads);
      await this.#opened.close();
      await this.#values.close();
    });
    return this.#closing;
  }

  #change(make: MakeChanges, done: (error: Error | null) => void): void {
    if (this.#closing === undefined) this.#written = this.#written.then(async () => done(await this.#write(make)));
    else setImmediate(done, closedFailure());
  }

  /**
   * Writes and syncs one batch at a time, which level-log-check.ts relies on. All writes after a failure are rejected:
   * LevelDB would append them after a torn log record and drop them on recovery.
   */
  async #write(make: MakeChanges): Promise<Error | null> {
    if (this.#failure !== undefined) return this.#failure;
    try {
      this.#values.begin();
      await this.#writer.stage(this.#values.withListing(await make()));
    } catch (error) {
      // A record could not be encoded. Nothing was written, so the store stays usable.
      return error instanceof Error ? error : new Error(String(error));
    }
    try {
      await this.#values.append();
      await this.#writer.commit();
      if (NEEDS_DRIVE_FLUSH) await syncFolder(this.#folder);
      return null;
    } catch (error) {
      this.#failure = writeFailure(this.#folder, error);
      return this.#failure;
    }
  }

  async #listExpiries(after: Expiry | null, until: Micros, limit: number): Promise<Expiry[]> {
    if (this.#closing !== undefined) throw closedFailure();
    const gt = after === null ? EXPIRY_PREFIX : expiryKey(after);
    const { entries } = await readEntries(this.#database, { gt, lt: expiriesFrom(until + 1) }, limit);
    return entries.map(([key]) => parseExpiryKey(key));
  }

  async #readAll(keys: readonly string[]): Promise<(ReplicaRecord | undefined)[]> {
    if (this.#closing !== undefined) throw closedFailure();
    const values = await this.#reader.read(keys.map((key) => RECORD_PREFIX + key));
    await this.#valueReader.resolve(keys, values);
    return values.map((bytes, index) =>
      bytes === undefined ? undefined : decodeAt(keys[index]!, bytes, decodeRecord),
    );
  }

  async #readRange({ from, to, reverse }: KeyRange, limit: number): Promise<RangePage> {
    const bounds = { gte: RECORD_PREFIX + from, lt: to === '' ? RECORDS_END : RECORD_PREFIX + to, reverse };
    const { entries, more } = await this.#readPage(bounds, limit, LISTED_BYTES_MAX, viewRecord);
    return { entries, through: more ? entries.at(-1)!.key : null };
  }

  /** Reads `limit` records, or fewer once they exceed `bytesMax`. */
  async #readPage(bounds: Bounds, limit: number, bytesMax: number, decode: typeof decodeRecord): Promise<RecordPage> {
    if (this.#closing !== undefined) throw closedFailure();
    // Read one record beyond the limit, to find out whether the range continues.
    const { entries, isCut } = await readEntries(this.#database, bounds, limit + 1, bytesMax);
    const keys: string[] = [];
    const stored: Uint8Array[] = [];
    let bytesRead = 0;
    for (const [prefixed, bytes] of entries) {
      if (keys.length === limit || bytesRead > bytesMax) break;
      keys.push(prefixed.slice(RECORD_PREFIX.length));
      stored.push(bytes);
      bytesRead += pointerIn(bytes)?.recordBytes ?? bytes.length;
    }
    const more = isCut || keys.length < entries.length;
    await this.#valueReader.resolve(keys, stored);
    return { entries: keys.map((key, at): StoreEntry => ({ key, record: decodeAt(key, stored[at]!, decode) })), more };
  }

  async #listMetadata(space: MetadataSpace, prefix: string, after: string, limit: number): Promise<MetadataEntry[]> {
    if (this.#closing !== undefined) throw closedFailure();
    const first = metadataKey(space, '');
    const from = after === '' ? { gte: metadataKey(space, prefix) } : { gt: metadataKey(space, after) };
    const bounds = { ...from, lt: endOfPrefix(metadataKey(space, prefix)) };
    const { entries } = await readEntries(this.#database, bounds, limit);
    return entries.map(([name, bytes]): MetadataEntry => ({ name: name.slice(first.length), bytes }));
  }

  #answer<T>(found: Promise<T>, done: Done<T>, nothing: T): void {
    const ended = (): boolean => this.#reads.delete(found);
    this.#reads.add(found);
    found.then(ended, ended);
    found.then(
      (result) => done(null, result),
      (error: unknown) => done(this.#problem(error), nothing),
    );
  }

  #problem(error: unknown): Error {
    if (error instanceof CodecError) return error;
    return this.#closing === undefined ? readFailure(this.#folder, error) : closedFailure();
  }
}

const NOTHING = new Uint8Array(0);

/**
 * Converts a batch to LevelDB changes, each valid until the next is requested. An expiry index entry is written
 * atomically with its record.
 */
function* changesOf({ records, metadata }: StoreBatch, values: ValueFiles | undefined): Generator<LevelChange> {
  for (const { key, record } of records) {
    const value = record === null ? null : recordCodec.encode(record);
    if (values === undefined || value === null || !hasLargeValue(record)) yield { key: RECORD_PREFIX + key, value };
    else yield { key: RECORD_PREFIX + key, value: values.add(key, value), encodedBytes: value.length };
    const expiresAt = record?.state?.sweepAt ?? 0;
    if (expiresAt > 0) yield { key: expiryKey({ key, expiresAt }), value: NOTHING };
  }
  for (const { space, name, bytes } of metadata) yield { key: metadataKey(space, name), value: bytes };
}

function metadataKey(space: MetadataSpace, name: string): string {
  return `${METADATA_ENTRY_PREFIX}${METADATA_SPACES.indexOf(space)}${name}`;
}

function decodeAt<T>(key: string, bytes: Uint8Array, decode: (bytes: Uint8Array) => T): T {
  try {
    // LevelDB returns Buffers, which would deoptimize the decoders that V8 compiled for plain Uint8Arrays.
    return decode(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length));
  } catch (cause) {
    throw damagedRecord(key, cause);
  }
}
