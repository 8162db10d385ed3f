/** Opens a LevelDB database and defines its tuning, key prefixes and startup checks. */
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Level } from 'level';
import { KEY_BYTES_MAX } from '../../core/defaults.js';
import { FulcrumError, permanentRefusal } from '../../core/errors.js';
import { innermostMessage } from './disk-errors.js';
import { LiveTables } from './level-live-tables.js';
import { checkLogs, checkReplay, type ExpectedReplay } from './level-log-check.js';
import { CURRENT, readManifest } from './level-manifest.js';
import { checkTables } from './level-table-check.js';
import { checkReplacedTables } from './level-table-links.js';
import { applyUndo, discardUndo, needsUndo, saveUndo, undoCreation } from './level-undo.js';
import { isLocked, openFailure } from './store-failures.js';
import type { Micros } from '../../core/register/ballot.js';
import type { Expiry } from '../../ports/store.js';
import { CodecError } from '../wire/codec-error.js';

/**
 * LevelDB key prefix of data records. A manual one-byte prefix is three times faster than the library's `sublevel`
 * namespaces.
 */
export const RECORD_PREFIX = 'r';
/** Exclusive upper bound of the record keys. */
export const RECORDS_END = 's';
/** Key prefix of the expiry index, followed by the zero-padded expiry time and the key. */
export const EXPIRY_PREFIX = 'e';
/** Key prefix of metadata entries, followed by the namespace index and the name. */
export const METADATA_ENTRY_PREFIX = 'n';
/** Key prefix of the list of value files. It sorts beside the metadata, which every checkpoint writes too. */
export const VALUE_FILE_PREFIX = 'o';
const METADATA_PREFIX = 'm';

export const FORMAT_KEY = `${METADATA_PREFIX}format`;
export const FORMAT = '5';
/** See migrations/store-migration.ts. */
const EARLIER_FORMATS = ['2', '3', '4'];

const MEBIBYTE = 1024 * 1024;
export const BLOCK_CACHE_BYTES = 64 * MEBIBYTE;
export const WRITE_BUFFER_BYTES = 16 * MEBIBYTE;
export const TABLE_BYTES = 16 * MEBIBYTE;

export interface LevelTuning {
  /** Reports how many tables have been verified while the database opens. */
  readonly onVerified?: ((done: number, total: number) => void) | undefined;
  /** LevelDB block cache size; default 64 MiB. The node has a separate cache for frequently used records. */
  readonly cacheBytes?: number | undefined;
  /** Memtable size; default 16 MiB. */
  readonly writeBufferBytes?: number | undefined;
  /** The size of a table file; default 16 MiB. */
  readonly tableBytes?: number | undefined;
  /** The size from which a value file takes no further appends; default 32 MiB. */
  readonly valueFileBytes?: number | undefined;
  /** Whether blocks are compressed with Snappy; default true. */
  readonly compression?: boolean | undefined;
}

/** LevelDB options for keys that may not be valid UTF-8. */
export const BYTE_KEYS = { keyEncoding: 'buffer' } as const;

/**
 * Keys are UTF-8 and sort bytewise. Values are bytes. LevelDB's own read methods verify no checksums, so read with
 * level-verified-reads.ts, except directly after the checks at startup.
 */
export type LevelDatabase = Level<string, Uint8Array> & {
  readonly tables: LiveTables;
  /** Reads a key synchronously. Declared here because the `level` package's types omit this Node-only method. */
  getSync(key: string): Uint8Array | undefined;
  getSync(key: Buffer, options: typeof BYTE_KEYS): Uint8Array | undefined;
  /** Returns the size of a key range in the table files, without the memtable. */
  approximateSize(start: Buffer, end: Buffer, options: { keyEncoding: 'buffer' }): Promise<number>;
  compactRange(start: Buffer, end: Buffer, options: { keyEncoding: 'buffer' }): Promise<void>;
  getProperty(name: string): string;
};

/** A database that has been opened provisionally, and may only be read until {@link confirm} resolves. */
export interface OpenedDatabase {
  readonly database: LevelDatabase;
  /** Makes the opening permanent. */
  confirm(): Promise<void>;
  /** Closes the database. Without {@link confirm}, this restores its files as they were before it was opened. */
  close(): Promise<void>;
}

/** Throws {@link FulcrumError} if the folder is locked, read-only, damaged or in an unsupported format. */
export async function openLevelDatabase(folder: string, tuning: LevelTuning): Promise<OpenedDatabase> {
  let opened: OpenedDatabase | undefined;
  try {
    const expected = await prepareFolder(folder, tuning);
    opened = openProvisionally(folder, tuning, expected === undefined);
    const { database } = opened;
    await database.open();
    database.tables.start();
    reserveKeyBuffer(database);
    if (expected !== undefined) await checkReplay(folder, expected, (key) => database.getSync(key, BYTE_KEYS));
    checkFormat(formatOf(database), folder);
    return opened;
  } catch (error) {
    // A process that has taken the lock in the meantime now owns the files.
    if (!isLocked(error)) await opened?.close();
    throw error instanceof FulcrumError ? error : openFailure(folder, error);
  }
}

/** Verifies the files and preserves them. Returns undefined if the folder has no database yet. */
async function prepareFolder(folder: string, { onVerified }: LevelTuning): Promise<ExpectedReplay | undefined> {
  await mkdir(folder, { recursive: true });
  const files = await readdir(folder);
  if (!files.includes(CURRENT)) {
    if (!files.some((file) => /^\d+\.(log|ldb|sst|val)$/.test(file))) return undefined;
    throw new Error('corruption: the file CURRENT is missing');
  }
  // The files of a database that is in use keep changing, and would look damaged.
  await refuseIfLocked(folder);
  if (await needsUndo(folder)) {
    // The links may belong to a process that has opened the database just now.
    await refuseIfLocked(folder);
    await applyUndo(folder);
  }
  const manifest = await readManifest(folder);
  await checkTables(folder, manifest, onVerified);
  await checkReplacedTables(folder, manifest);
  const expected = await checkLogs(folder, manifest);
  await discardUndo(folder);
  await saveUndo(folder, manifest);
  return expected;
}

/** With these options, LevelDB takes its lock and then fails, whether or not the database exists. */
async function refuseIfLocked(folder: string): Promise<void> {
  await new Level(folder, { createIfMissing: false, errorIfExists: true }).open().catch((error: unknown) => {
    if (!/^Invalid argument/.test(innermostMessage(error))) throw error;
  });
  // Each attempt renames LevelDB's diagnostic log to LOG.old. The next one must not replace that with this empty one.
  await rm(join(folder, 'LOG'), { force: true });
}

function openProvisionally(folder: string, tuning: LevelTuning, isNew: boolean): OpenedDatabase {
  // The constructor starts opening the database.
  const level = new Level<string, Uint8Array>(folder, {
    // LevelDB takes any failure to access CURRENT for a missing database. Creating one deletes the existing tables.
    createIfMissing: isNew,
    keyEncoding: 'utf8',
    valueEncoding: 'view',
    compression: tuning.compression ?? true,
    cacheSize: tuning.cacheBytes ?? BLOCK_CACHE_BYTES,
    writeBufferSize: tuning.writeBufferBytes ?? WRITE_BUFFER_BYTES,
    maxFileSize: tuning.tableBytes ?? TABLE_BYTES,
    // The highest value allowed. LevelDB must not close a table, because it would read its index again unverified.
    maxOpenFiles: 50_000,
  });
  const database = Object.assign(level, { tables: new LiveTables(folder) }) as LevelDatabase;
  let isConfirmed = false;
  return {
    database,
    confirm: async () => {
      isConfirmed = true;
      await discardUndo(folder);
      database.tables.keepLinks();
      if (formatOf(database) === undefined) await database.put(FORMAT_KEY, Buffer.from(FORMAT), { sync: true });
    },
    close: async () => {
      await database.close();
      await database.tables.close();
      // The caller reports why the start failed. The next start repeats an undo that fails.
      if (!isConfirmed) await (isNew ? undoCreation(folder) : applyUndo(folder)).catch(() => undefined);
    },
  };
}

/**
 * classic-level 3.0 copies the key of `getSync` into a buffer that grows only when a key fills it to the last byte. If
 * a multi-byte character straddles the end, it looks up a truncated key instead. The first call sizes that buffer, so
 * this one makes it larger than any key, including internal keys that embed a user's key.
 */
function reserveKeyBuffer(database: LevelDatabase): void {
  database.getSync(METADATA_PREFIX.repeat(64 * KEY_BYTES_MAX));
}

/** Returns undefined for a new database. */
export function formatOf(database: LevelDatabase): string | undefined {
  const found = database.getSync(FORMAT_KEY);
  return found && new TextDecoder().decode(found);
}

export function checkFormat(format: string | undefined, folder: string): void {
  if (format === undefined || [...EARLIER_FORMATS, FORMAT].includes(format)) return;
  throw permanentRefusal(
    'UNAVAILABLE',
    `The store in ${folder} has format ${format}; this version of Fulcrum reads format ${EARLIER_FORMATS[0]} to ${FORMAT}. ` +
      'Nothing was changed. Start the version that wrote it.',
  );
}

/** Number of digits in Number.MAX_SAFE_INTEGER. */
const EXPIRY_TIME_DIGITS = 16;
const EXPIRY_KEY_OFFSET = EXPIRY_PREFIX.length + EXPIRY_TIME_DIGITS;

/** Returns the LevelDB key of an entry in the expiry index. These keys sort by expiry time. */
export function expiryKey({ expiresAt, key }: Expiry): string {
  return expiryLowerBound(expiresAt) + key;
}

/** Returns the lower bound of the index keys that expire at or after `time`. */
export function expiryLowerBound(time: Micros): string {
  return EXPIRY_PREFIX + String(time).padStart(EXPIRY_TIME_DIGITS, '0');
}

/** Throws {@link CodecError} for a key that {@link expiryKey} did not make. */
export function parseExpiryKey(text: string): Expiry {
  const expiresAt = Number(text.slice(EXPIRY_PREFIX.length, EXPIRY_KEY_OFFSET));
  const expiry = { key: text.slice(EXPIRY_KEY_OFFSET), expiresAt };
  if (Number.isSafeInteger(expiresAt) && expiryKey(expiry) === text) return expiry;
  throw new CodecError(`invalid key in the expiry index: ${JSON.stringify(text)}`);
}
