/** A node's LevelDB store, which receives the records checkpointed from the write-ahead log. */
import { closedFailure } from '../../core/errors.js';
import type { Micros } from '../../core/register/ballot.js';
import { endOfPrefix, type KeyRange } from '../../core/scan/key-range.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import {
  type Done,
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
  NOTE_PREFIX,
  openLevelDatabase,
  RECORD_PREFIX,
  RECORDS_END,
  WRITE_BUFFER_BYTES,
  type LevelDatabase,
  type LevelTuning,
} from './level-database.js';
import { LevelCompactor, type CompactionOptions } from './level-compactor.js';
import { LevelReader } from './level-reader.js';
import { LevelWriter, type LevelChange } from './level-writer.js';
import { syncFolder } from './private-files.js';
import { decodeRecord, recordCodec, viewRecord } from './record-codec.js';
import { readFailure, writeFailure } from './store-failures.js';
import { LISTED_BYTES_MAX } from '../../core/defaults.js';

interface LevelStoreOptions extends LevelTuning {
  /** The folder reserved for LevelDB's files. It is created if missing. */
  readonly folder: string;
  /** Enables background compaction. */
  readonly compaction?: CompactionOptions | undefined;
}

/** Throws {@link FulcrumError} if the folder is locked, read-only, damaged or in an unsupported format. */
export async function openLevelStore(options: LevelStoreOptions): Promise<Store> {
  return new LevelStore(await openLevelDatabase(options.folder, options), options);
}

/**
 * On macOS, LevelDB 1.20 syncs with plain fsync, which leaves the data in the drive's cache. Node's fsync uses
 * F_FULLFSYNC, which flushes that whole cache, so a checkpoint is durable before its log segment is reused.
 */
const NEEDS_DRIVE_FLUSH = process.platform === 'darwin';

/** A page of a scan ends once it exceeds this size, which bounds its memory if values are large. */
const SCAN_BYTES_MAX = 4 * 1024 * 1024;

const NO_RECORDS: RecordPage = { entries: [], more: false };

class LevelStore implements Store {
  readonly #database: LevelDatabase;
  readonly #folder: string;
  readonly #reader: LevelReader;
  readonly #writer: LevelWriter;
  readonly #compactor: LevelCompactor | undefined;
  /** Resolves when all queued writes have completed. */
  #written = Promise.resolve();
  #failure: Error | undefined;
  #closing: Promise<void> | undefined;

  constructor(
    database: LevelDatabase,
    { folder, compaction, writeBufferBytes = WRITE_BUFFER_BYTES }: LevelStoreOptions,
  ) {
    this.#database = database;
    this.#folder = folder;
    this.#reader = new LevelReader(database);
    this.#writer = new LevelWriter(database);
    const remove = (keys: readonly Buffer[], done: (error: Error | null) => void): void =>
      this.#change(
        keys.map((key) => ({ key, value: null })),
        done,
      );
    this.#compactor = compaction && new LevelCompactor({ ...compaction, database, folder, writeBufferBytes, remove });
  }

  read(keys: readonly string[], done: Done<readonly (ReplicaRecord | undefined)[]>): void {
    this.#answer(this.#readAll(keys), done, []);
  }

  write(batch: StoreBatch, done: (error: Error | null) => void): void {
    this.#change(changesOf(batch), (error) => {
      if (error === null) this.#compactor?.changed(batch);
      done(error);
    });
  }

  range(range: KeyRange, limit: number, done: Done<RangePage>): void {
    this.#answer(this.#readRange(range, limit), done, NO_ENTRIES);
  }

  scan(after: string, limit: number, done: Done<RecordPage>): void {
    this.#answer(this.#scan(after, limit), done, NO_RECORDS);
  }

  notes(
    space: MetadataSpace,
    prefix: string,
    after: string,
    limit: number,
    done: Done<readonly MetadataEntry[]>,
  ): void {
    this.#answer(this.#listNotes(space, prefix, after, limit), done, []);
  }

  expiring(after: Expiry | null, until: Micros, limit: number, done: Done<readonly Expiry[]>): void {
    this.#answer(this.#listExpiries(after, until, limit), done, []);
  }

  forgetExpiries(expiries: readonly Expiry[], done: (error: Error | null) => void): void {
    this.#change(
      expiries.map((expiry) => ({ key: expiryKey(expiry), value: null })),
      done,
    );
  }

  /** Waits for queued writes and rejects later calls. */
  close(): Promise<void> {
    this.#closing ??= Promise.all([this.#written, this.#compactor?.stop()]).then(() => this.#database.close());
    return this.#closing;
  }

  #change(changes: Iterable<LevelChange>, done: (error: Error | null) => void): void {
    if (this.#closing === undefined) this.#written = this.#written.then(async () => done(await this.#write(changes)));
    else setImmediate(done, closedFailure());
  }

  /**
   * Writes and syncs one batch at a time, which level-log-check.ts relies on. All writes after a failure are rejected:
   * LevelDB would append them after a torn log record and drop them on recovery.
   */
  async #write(changes: Iterable<LevelChange>): Promise<Error | null> {
    if (this.#failure !== undefined) return this.#failure;
    try {
      await this.#writer.stage(changes);
    } catch (error) {
      // A record could not be encoded. Nothing was written, so the store stays usable.
      return error instanceof Error ? error : new Error(String(error));
    }
    try {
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
    const keys = await this.#database.keys({ gt, lt: expiriesFrom(until + 1), limit }).all();
    return keys.map(parseExpiryKey);
  }

  async #readAll(keys: readonly string[]): Promise<(ReplicaRecord | undefined)[]> {
    if (this.#closing !== undefined) throw closedFailure();
    const values = await this.#reader.read(keys.map((key) => RECORD_PREFIX + key));
    return values.map((bytes, index) =>
      bytes === undefined ? undefined : decodeAt(keys[index]!, bytes, decodeRecord),
    );
  }

  async #readRange({ from, to, reverse }: KeyRange, limit: number): Promise<RangePage> {
    if (this.#closing !== undefined) throw closedFailure();
    const iterator = this.#database.iterator({
      gte: RECORD_PREFIX + from,
      lt: to === '' ? RECORDS_END : RECORD_PREFIX + to,
      reverse,
      highWaterMarkBytes: LISTED_BYTES_MAX,
    });
    const entries: StoreEntry[] = [];
    let bytesRead = 0;
    try {
      for (;;) {
        // Read one record beyond the limit, to find out whether the range continues.
        const found = await iterator.nextv(limit - entries.length + 1);
        if (found.length === 0) return { entries, through: null };
        for (const entry of found) {
          if (entries.length === limit || bytesRead > LISTED_BYTES_MAX)
            return { entries, through: entries.at(-1)!.key };
          const key = entry[0].slice(RECORD_PREFIX.length);
          bytesRead += entry[1].length;
          entries.push({ key, record: decodeAt(key, entry[1], viewRecord) });
        }
      }
    } finally {
      await iterator.close();
    }
  }

  async #scan(after: string, limit: number): Promise<RecordPage> {
    if (this.#closing !== undefined) throw closedFailure();
    const range = { gt: RECORD_PREFIX + after, lt: RECORDS_END, limit: limit + 1 };
    const iterator = this.#database.iterator({ ...range, highWaterMarkBytes: SCAN_BYTES_MAX });
    const entries: StoreEntry[] = [];
    try {
      for (let bytesRead = 0; ;) {
        const found = await iterator.nextv(bytesRead > SCAN_BYTES_MAX ? 1 : limit + 1);
        if (found.length === 0) return { entries, more: false };
        for (const [prefixed, bytes] of found) {
          if (entries.length === limit || bytesRead > SCAN_BYTES_MAX) return { entries, more: true };
          const key = prefixed.slice(RECORD_PREFIX.length);
          entries.push({ key, record: decodeAt(key, bytes, decodeRecord) });
          bytesRead += bytes.length;
        }
      }
    } finally {
      await iterator.close();
    }
  }

  async #listNotes(space: MetadataSpace, prefix: string, after: string, limit: number): Promise<MetadataEntry[]> {
    if (this.#closing !== undefined) throw closedFailure();
    const first = noteKey(space, '');
    const from = after === '' ? { gte: noteKey(space, prefix) } : { gt: noteKey(space, after) };
    const found = await this.#database.iterator({ ...from, lt: endOfPrefix(noteKey(space, prefix)), limit }).all();
    return found.map(([name, bytes]): MetadataEntry => ({ name: name.slice(first.length), bytes }));
  }

  #answer<T>(found: Promise<T>, done: Done<T>, nothing: T): void {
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
function* changesOf({ records, notes }: StoreBatch): Generator<LevelChange> {
  for (const { key, record } of records) {
    yield { key: RECORD_PREFIX + key, value: record === null ? null : recordCodec.encode(record) };
    const expiresAt = record?.state?.expiresAt ?? 0;
    if (expiresAt > 0) yield { key: expiryKey({ key, expiresAt }), value: NOTHING };
  }
  for (const { space, name, bytes } of notes) yield { key: noteKey(space, name), value: bytes };
}

function noteKey(space: MetadataSpace, name: string): string {
  return `${NOTE_PREFIX}${METADATA_SPACES.indexOf(space)}${name}`;
}

function decodeAt<T>(key: string, bytes: Uint8Array, decode: (bytes: Uint8Array) => T): T {
  try {
    // LevelDB returns Buffers, which would deoptimize the decoders that V8 compiled for plain Uint8Arrays.
    return decode(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length));
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new CodecError(`The record of key ${JSON.stringify(key)} on this node's disk is damaged: ${reason}.`, {
      cause,
    });
  }
}
