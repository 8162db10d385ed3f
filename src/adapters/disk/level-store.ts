/** A node's LevelDB store, which receives the records checkpointed from the write-ahead log. */
import { storeClosedError } from '../../core/errors.js';
import type { Micros } from '../../core/register/ballot.js';
import { endOfPrefix, type KeyRange } from '../../core/scan/key-range.js';
import type { RecordHeader, ReplicaRecord } from '../../core/register/register.js';
import {
  type Done,
  type Expiry,
  type HeaderEntry,
  type HeaderQuery,
  type MetadataEntry,
  type MetadataSpace,
  NO_ENTRIES,
  type RangePage,
  type RecordPage,
  type Store,
  type StoreBatch,
} from '../../ports/store.js';
import { CodecError } from '../wire/codec-error.js';
import {
  expiryLowerBound,
  expiryKey,
  parseExpiryKey,
  EXPIRY_PREFIX,
  openLevelDatabase,
  RECORD_PREFIX,
  RECORDS_END,
  TABLE_BYTES,
  WRITE_BUFFER_BYTES,
  type LevelDatabase,
  type LevelTuning,
  type OpenedDatabase,
} from './level-database.js';
import { LevelCompactor, type CompactionOptions } from './level-compactor.js';
import type { Bounds } from './level-iterator.js';
import { deleteLeftoverTables, tablesInUse } from './level-orphan-tables.js';
import { LevelRecords } from './level-records.js';
import { readEntries } from './level-verified-reads.js';
import { LevelWriter, type MakeChanges } from './level-writer.js';
import { syncFolder } from './private-files.js';
import { prepareMigration, type Migration, type MigrationOptions } from './migrations/store-migration.js';
import { toLevelChanges, metadataKey } from './level-changes.js';
import { DamagedStore, isDiskFull, openFailure, readFailure, writeFailure } from './store-failures.js';
import { LevelStoreFiles } from './store-files.js';
import { ValueFileGc } from './value-file-gc.js';
import { ValueFiles } from './value-files.js';
import { ValueReader } from './value-reader.js';

export interface LevelStoreOptions extends LevelTuning {
  /** The folder reserved for LevelDB's files. It is created if missing. */
  readonly folder: string;
  /** Enables background compaction. */
  readonly compaction?: CompactionOptions | undefined;
  /** Set once read errors are known to persist. An unreadable value then damages only its record, also during the start. */
  readonly allowsUnreadableValues?: boolean | undefined;
  readonly migration?: MigrationOptions | undefined;
}

/**
 * A store that allows only `read` and `metadata` until {@link confirm} resolves. Closing it before that call leaves its
 * files unchanged.
 */
interface ProvisionalStore extends Store {
  /** Declares the store complete, which lets it migrate its format, and delete and compact files. */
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

type EnqueueWrite = (make: MakeChanges) => Promise<void>;

class LevelStore implements ProvisionalStore {
  mayBeDamaged = false;
  files: Store['files'];
  readonly #openedDatabase: OpenedDatabase;
  readonly #options: LevelStoreOptions;
  readonly #database: LevelDatabase;
  readonly #folder: string;
  readonly #records: LevelRecords;
  readonly #writer: LevelWriter;
  readonly #valueFiles: ValueFiles;
  readonly #valueReader: ValueReader;
  /** Reads in flight, which may hold pointers into any value file. */
  readonly #readsInFlight = new Set<Promise<unknown>>();
  /** Set while the store has the format of an earlier release. */
  #migration: Migration | undefined;
  #compactor: LevelCompactor | undefined;
  /** Resolves when all queued writes have completed. */
  #writeQueueTail = Promise.resolve();
  #failure: Error | undefined;
  #closing: Promise<void> | undefined;

  constructor(opened: OpenedDatabase, options: LevelStoreOptions) {
    const [{ database }, { folder }] = [opened, options];
    this.#openedDatabase = opened;
    this.#options = options;
    this.#database = database;
    this.#folder = folder;
    this.#writer = new LevelWriter(database);
    this.#valueFiles = new ValueFiles(folder, options.valueFileBytes);
    this.#valueReader = new ValueReader(this.#valueFiles);
    this.#valueReader.isStrict = options.allowsUnreadableValues !== true;
    this.#records = new LevelRecords(database, this.#valueReader);
  }

  async open(): Promise<void> {
    const { folder, allowsUnreadableValues, migration } = this.#options;
    const [database, values] = [this.#database, this.#valueFiles];
    const isIncomplete = await values.open(database, allowsUnreadableValues);
    const write: EnqueueWrite = (make) => this.#enqueueWriteAsync(make);
    this.#migration = await prepareMigration({ ...migration, folder, database, values, write });
    this.mayBeDamaged = isIncomplete || this.#migration?.foundDamage === true;
  }

  async confirm(): Promise<void> {
    const { folder, compaction, writeBufferBytes = WRITE_BUFFER_BYTES } = this.#options;
    const [database, values] = [this.#database, this.#valueFiles];
    await this.#openedDatabase.confirm();
    this.#valueReader.isStrict = false;
    await values.deleteUnlisted();
    await this.#migration?.run().catch((error: unknown) => Promise.reject(openFailure(folder, error)));
    this.#migration = undefined;
    const write: EnqueueWrite = (make) => this.#enqueueWriteAsync(make);
    const collector = new ValueFileGc({
      database,
      values,
      reader: this.#valueReader,
      write,
      readsEnded: () => Promise.allSettled(this.#readsInFlight),
    });
    const sizes = { writeBufferBytes, tableBytes: this.#options.tableBytes ?? TABLE_BYTES };
    this.#compactor = compaction && new LevelCompactor({ ...compaction, ...sizes, database, folder, write, collector });
    const rewrite = (id: number): Promise<unknown> => this.#compactor?.rewrite(id) ?? collector.collect(id);
    this.files = new LevelStoreFiles({ folder, database, values, rewrite });
  }

  read(keys: readonly string[], done: Done<readonly (ReplicaRecord | undefined)[]>): void {
    this.#runRead(
      () => this.#migration?.read(keys, (current) => this.#records.read(current)) ?? this.#records.read(keys),
      done,
      [],
    );
  }

  readHeaders(keys: readonly string[], done: Done<readonly (RecordHeader | undefined)[]>): void {
    this.#runRead(() => this.#records.readHeaders(keys), done, []);
  }

  write(batch: StoreBatch, done: (error: Error | null) => void): void {
    this.#enqueueWrite(
      () => toLevelChanges(batch, this.#database, this.#valueFiles),
      (error) => {
        if (error === null) this.#compactor?.changed(batch);
        done(error);
      },
    );
  }

  headers(range: KeyRange, query: HeaderQuery, done: Done<RangePage<HeaderEntry>>): void {
    this.#runRead(() => this.#records.headers(boundsOf(range), query), done, NO_ENTRIES);
  }

  scan(after: string, limit: number, done: Done<RecordPage>): void {
    const bounds = { gt: RECORD_PREFIX + after, lt: RECORDS_END };
    this.#runRead(() => this.#records.scan(bounds, limit), done, { entries: [], more: false });
  }

  metadata(
    space: MetadataSpace,
    prefix: string,
    after: string,
    limit: number,
    done: Done<readonly MetadataEntry[]>,
  ): void {
    this.#runRead(() => this.#listMetadata(space, prefix, after, limit), done, []);
  }

  expiring(after: Expiry | null, until: Micros, limit: number, done: Done<readonly Expiry[]>): void {
    this.#runRead(() => this.#listExpiries(after, until, limit), done, []);
  }

  forgetExpiries(expiries: readonly Expiry[], done: (error: Error | null) => void): void {
    this.#enqueueWrite(() => expiries.map((expiry) => ({ key: expiryKey(expiry), value: null })), done);
  }

  /** Waits for queued writes and rejects later calls. */
  close(): Promise<void> {
    this.#closing ??= Promise.all([this.#writeQueueTail, this.#compactor?.stop()]).then(async () => {
      await Promise.allSettled(this.#readsInFlight);
      const inUse = isDiskFull(this.#failure) ? tablesInUse(this.#database) : undefined;
      await this.#openedDatabase.close();
      await this.#valueFiles.close();
      // If this fails, the next opening deletes them.
      if (inUse !== undefined) await deleteLeftoverTables(this.#folder, inUse).catch(() => undefined);
    });
    return this.#closing;
  }

  #enqueueWriteAsync(make: MakeChanges): Promise<void> {
    return new Promise((resolve, reject) =>
      this.#enqueueWrite(make, (error) => (error === null ? resolve() : reject(error))),
    );
  }

  #enqueueWrite(make: MakeChanges, done: (error: Error | null) => void): void {
    if (this.#closing === undefined)
      this.#writeQueueTail = this.#writeQueueTail.then(async () => done(await this.#write(make)));
    else setImmediate(done, storeClosedError());
  }

  /**
   * Writes and syncs one batch at a time, which level-log-check.ts relies on. All writes after a failure are rejected:
   * LevelDB would append them after a torn log record and drop them on recovery.
   */
  async #write(make: MakeChanges): Promise<Error | null> {
    if (this.#failure !== undefined) return this.#failure;
    try {
      this.#database.tables.throwIfDamaged();
      this.#valueFiles.begin();
      await this.#writer.stage(this.#valueFiles.withListing(await make()));
    } catch (error) {
      // Nothing was written, so the store stays usable if only a record could not be encoded.
      return error instanceof Error ? error : new Error(String(error));
    }
    try {
      await this.#valueFiles.append();
      await this.#writer.commit();
      if (NEEDS_DRIVE_FLUSH) await syncFolder(this.#folder);
      return null;
    } catch (error) {
      this.#failure = this.#database.tables.damageAfter(error) ?? writeFailure(this.#folder, error);
      return this.#failure;
    }
  }

  async #listExpiries(after: Expiry | null, until: Micros, limit: number): Promise<Expiry[]> {
    const gt = after === null ? EXPIRY_PREFIX : expiryKey(after);
    const { entries } = await readEntries(this.#database, { gt, lt: expiryLowerBound(until + 1) }, limit);
    return entries.map(([key]) => parseExpiryKey(key));
  }

  async #listMetadata(space: MetadataSpace, prefix: string, after: string, limit: number): Promise<MetadataEntry[]> {
    const first = metadataKey(space, '');
    const from = after === '' ? { gte: metadataKey(space, prefix) } : { gt: metadataKey(space, after) };
    const bounds = { ...from, lt: endOfPrefix(metadataKey(space, prefix)) };
    const { entries } = await readEntries(this.#database, bounds, limit);
    return entries.map(([name, bytes]): MetadataEntry => ({ name: name.slice(first.length), bytes }));
  }

  #runRead<T>(read: () => Promise<T>, done: Done<T>, nothing: NoInfer<T>): void {
    const found = this.#closing === undefined ? read() : Promise.reject(storeClosedError());
    const ended = (): boolean => this.#readsInFlight.delete(found);
    this.#readsInFlight.add(found);
    found.then(ended, ended);
    found.then(
      (result) => done(null, result),
      (error: unknown) => done(this.#toReadError(error), nothing),
    );
  }

  #toReadError(error: unknown): Error {
    if (error instanceof CodecError || error instanceof DamagedStore) return error;
    return this.#closing === undefined ? readFailure(this.#folder, error) : storeClosedError();
  }
}

function boundsOf({ from, to, reverse }: KeyRange): Bounds {
  return { gte: RECORD_PREFIX + from, lt: to === '' ? RECORDS_END : RECORD_PREFIX + to, reverse };
}
