/**
 * Append-only files that hold large records, so that LevelDB's compactions rewrite only keys and pointers. An append is
 * synced before the LevelDB batch that points to it. That batch also holds the file's new length and checksum, so
 * anything beyond them is the remainder of an interrupted write, and any difference within them is damage.
 */
import { open, readdir, rm, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32c } from 'node:zlib';
import { endOfPrefix } from '../../core/scan/key-range.js';
import { isDiskError, isUnreadable } from './disk-errors.js';
import { VALUE_FILE_PREFIX, type LevelDatabase } from './level-database.js';
import type { LevelChange } from './level-writer.js';
import { PRIVATE_FILE, syncFolder } from './private-files.js';
import { EntryBuffer, type EntryLocation } from './value-entry.js';

/** Verification and collection hold a whole file in memory. */
export const VALUE_FILE_BYTES = 32 * 1024 * 1024;
const SAMPLES_PER_FILE = 64;
/** Spreads the samples unevenly, so that they do not coincide with a periodic pattern of deletions. */
const GOLDEN_RATIO = 1.618_033_988_75;

/** Stored in LevelDB as JSON. */
export interface ValueFile {
  readonly id: number;
  readonly bytes: number;
  readonly checksum: number;
  /** Offsets of entries, chosen in proportion to their size. Their live share estimates that of the file. */
  readonly samples: readonly number[];
}

/** The calls of one write, from {@link begin} to {@link append}, must not overlap with those of another. */
export class ValueFiles {
  readonly #files = new Map<number, ValueFile>();
  readonly #handles = new Map<number, FileHandle>();
  readonly #entries = new EntryBuffer();
  /** The file that takes the next append. Each process starts a new one. */
  #activeFile = emptyFile(1);
  /** The active file as it will be after the next append. */
  #stagedFile = this.#activeFile;
  /** Bytes appended since the store opened. */
  appendedBytes = 0;

  /** @param fileBytes - the size from which a file takes no further appends */
  constructor(
    private readonly folder: string,
    readonly fileBytes = VALUE_FILE_BYTES,
  ) {}

  get files(): ReadonlyMap<number, ValueFile> {
    return this.#files;
  }

  isActive(id: number): boolean {
    return id === this.#activeFile.id;
  }

  /** Returns undefined if the file was missing or unreadable when the store opened. */
  handleOf(id: number): FileHandle | undefined {
    return this.#handles.get(id);
  }

  nameOf(id: number): string {
    return nameOf(id);
  }

  pathOf(id: number): string {
    return join(this.folder, nameOf(id));
  }

  /** Opens the files that the database lists. Returns whether any is missing, too short, or unreadable if allowed. */
  async open(database: LevelDatabase, allowsUnreadable = false): Promise<boolean> {
    const stored = await database.values({ gt: VALUE_FILE_PREFIX, lt: endOfPrefix(VALUE_FILE_PREFIX) }).all();
    let isIncomplete = false;
    for (const bytes of stored) {
      const file = JSON.parse(Buffer.from(bytes).toString()) as ValueFile;
      const handle = await open(this.pathOf(file.id)).catch((error: unknown) => {
        if (!isDiskError(error, 'missing') && !(allowsUnreadable && isUnreadable(error))) throw error;
      });
      if (handle !== undefined) this.#handles.set(file.id, handle);
      this.#files.set(file.id, file);
      if (file.id >= this.#activeFile.id) this.#activeFile = emptyFile(file.id + 1);
      if (handle === undefined || (await handle.stat()).size < file.bytes) isIncomplete = true;
    }
    return isIncomplete;
  }

  /** Deletes the remainders of interrupted writes and collections. The list must be known to be complete. */
  async deleteUnlisted(): Promise<void> {
    for (const name of await readdir(this.folder))
      if (/^\d+\.val$/.test(name) && !this.#files.has(Number.parseInt(name, 10)))
        await this.#remove(Number.parseInt(name, 10));
  }

  /** Starts a write, and discards the entries of one that failed. */
  begin(): void {
    if (this.#activeFile.bytes >= this.fileBytes) this.seal(this.#activeFile.id);
    this.#entries.length = 0;
    this.#stagedFile = this.#activeFile;
  }

  /** Directs later appends away from this file. No entries may be staged. */
  seal(id: number): void {
    if (this.isActive(id)) this.#stagedFile = this.#activeFile = emptyFile(id + 1);
  }

  /** Stages an encoded record. */
  add(key: string, record: Uint8Array): EntryLocation {
    const at = this.#entries.length;
    this.#entries.add(key, record);
    return this.#locationFrom(at, record.length);
  }

  /** Like {@link add}, for an entry of another file. */
  copy(entry: Buffer, recordBytes: number): EntryLocation {
    const at = this.#entries.length;
    this.#entries.copy(entry);
    return this.#locationFrom(at, recordBytes);
  }

  /** Yields `changes`, which may stage entries, and then the changes that list those entries' file. */
  *withListing(changes: Iterable<LevelChange>): Generator<LevelChange> {
    yield* changes;
    const { bytes: added } = this.#entries;
    if (added.length === 0) return;
    const { id, bytes, checksum } = this.#activeFile;
    this.#stagedFile = { ...this.#stagedFile, bytes: bytes + added.length, checksum: crc32c(added, checksum) };
    yield { key: valueFileListKey(id), value: Buffer.from(JSON.stringify(this.#stagedFile)) };
  }

  /** Makes the staged entries durable. No write may follow a failure. */
  async append(): Promise<void> {
    if (this.#entries.length === 0) return;
    const { id } = this.#activeFile;
    if (!this.#handles.has(id)) {
      this.#handles.set(id, await open(this.pathOf(id), 'wx+', PRIVATE_FILE));
      await syncFolder(this.folder);
    }
    const handle = this.#handles.get(id)!;
    const { bytes } = this.#entries;
    for (let at = 0; at < bytes.length;)
      at += (await handle.write(bytes, at, bytes.length - at, this.#activeFile.bytes + at)).bytesWritten;
    await handle.datasync();
    this.appendedBytes += bytes.length;
    this.#files.set(id, (this.#activeFile = this.#stagedFile));
  }

  /** Deletes a file that the database no longer lists and no read still needs. */
  async delete(id: number): Promise<void> {
    const handle = this.#handles.get(id);
    this.#files.delete(id);
    this.#handles.delete(id);
    await handle?.close();
    await this.#remove(id);
  }

  async close(): Promise<void> {
    for (const handle of this.#handles.values()) await handle.close();
  }

  /** Only a repair of the file system can remove a file with a damaged inode. It does no harm while its name is unused. */
  async #remove(id: number): Promise<void> {
    await rm(this.pathOf(id), { force: true }).catch((error: unknown) => {
      if (id >= this.#activeFile.id || !isDiskError(error, 'corrupt')) throw error;
    });
  }

  #locationFrom(at: number, recordBytes: number): EntryLocation {
    const { id, bytes } = this.#activeFile;
    const [offset, length] = [bytes + at, this.#entries.length - at];
    while (samplePosition(this.#stagedFile.samples.length, this.fileBytes) < offset + length)
      this.#stagedFile = { ...this.#stagedFile, samples: [...this.#stagedFile.samples, offset] };
    return { file: id, offset, length, recordBytes };
  }
}

/** Returns the committed part of a file's content, or undefined if that part is missing or damaged. */
export function verifiedContent({ bytes, checksum }: ValueFile, content: Buffer | undefined): Buffer | undefined {
  const committed = content?.subarray(0, bytes);
  return committed?.length === bytes && crc32c(committed) === checksum ? committed : undefined;
}

export function valueFileListKey(id: number): string {
  return VALUE_FILE_PREFIX + nameOf(id);
}

function nameOf(id: number): string {
  return `${String(id).padStart(6, '0')}.val`;
}

function emptyFile(id: number): ValueFile {
  return { id, bytes: 0, checksum: 0, samples: [] };
}

function samplePosition(index: number, fileBytes: number): number {
  return (index + ((index * GOLDEN_RATIO) % 1)) * (fileBytes / SAMPLES_PER_FILE);
}
