/**
 * Stores write-ahead log segments as files. Files are preallocated with zeros in steps, so a synced write needs one
 * disk operation and no file system journal entry.
 */
import {
  constants,
  closeSync,
  fdatasync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readFileSync,
  write,
} from 'node:fs';
import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { crc32 } from 'node:zlib';
import { storeClosedError } from '../../core/errors.js';
import type { WalDisk, Segment } from '../../ports/wal-disk.js';
import { PRIVATE_FILE, PRIVATE_FOLDER, syncFolder } from './private-files.js';
import { writeFailure } from './store-failures.js';
import { isTransientWriteError, transientFailure } from './transient-errors.js';

const PREALLOCATION_BYTES = 1024 * 1024;
const ZEROS = new Uint8Array(PREALLOCATION_BYTES);

/** On macOS an O_DSYNC write may still be in the drive's cache. */
const NEEDS_FLUSH = process.platform === 'darwin';

const writeBytes = promisify(write);

/** Opens the write-ahead log segment files in `folder`, creating the folder if it is missing. */
export async function openLogFiles(folder: string): Promise<WalDisk> {
  await mkdir(folder, { recursive: true, mode: PRIVATE_FOLDER });
  const names = (await readdir(folder)).filter((name) => /^\d+\.log$/.test(name));
  const segments: SegmentFile[] = [];
  const close = (): void => segments.forEach((segment) => segment.close());
  try {
    for (const name of names) segments.push(new SegmentFile(folder, name));
  } catch (error) {
    close();
    throw error;
  }
  let last = Math.max(0, ...names.map((name) => Number.parseInt(name, 10)));
  return {
    segments: [...segments],
    add: () => {
      try {
        segments.push(new SegmentFile(folder, `${String(last + 1).padStart(3, '0')}.log`));
      } catch (error) {
        throw preparationFailure(folder, error);
      }
      last += 1;
      return segments.at(-1)!;
    },
    checksum: (bytes) => crc32(bytes),
    close,
  };
}

/** Creates the error for a failure to create or extend a segment, which precedes the write of an entry. */
function preparationFailure(folder: string, error: unknown): Error {
  return isTransientWriteError(error) ? transientFailure(folder, 'write', error) : writeFailure(folder, error);
}

class SegmentFile implements Segment {
  readonly #folder: string;
  readonly #descriptor: number;
  /** The allocated file size in bytes. */
  #length: number;
  #pendingPreallocation: Promise<void> | undefined;
  #isClosed = false;

  constructor(folder: string, name: string) {
    this.#folder = folder;
    this.#descriptor = openSync(
      join(folder, name),
      constants.O_RDWR | constants.O_CREAT | constants.O_DSYNC,
      PRIVATE_FILE,
    );
    this.#length = fstatSync(this.#descriptor).size;
  }

  read(): Uint8Array {
    fsyncSync(this.#descriptor);
    const { buffer, byteOffset, length } = readFileSync(this.#descriptor);
    // `subarray` is several times slower on a Buffer than on a Uint8Array.
    return new Uint8Array(buffer, byteOffset, length);
  }

  write(at: number, bytes: Uint8Array, done: (error: Error | null) => void): void {
    const end = at + bytes.length;
    if (end > this.#length) {
      this.#grow().then(
        () => this.write(at, bytes, done),
        (error: unknown) => done(preparationFailure(this.#folder, error)),
      );
      return;
    }
    write(this.#descriptor, bytes, 0, bytes.length, at, (error, written) => {
      if (error !== null) done(writeFailure(this.#folder, error));
      else if (written < bytes.length) this.write(at + written, bytes.subarray(written), done);
      else if (NEEDS_FLUSH)
        fdatasync(this.#descriptor, (failure) => done(failure && writeFailure(this.#folder, failure)));
      else done(null);
    });
    // Preallocate in the background. If that fails, the write that needs the space reports the error.
    if (end + PREALLOCATION_BYTES / 2 > this.#length) this.#grow().catch(() => undefined);
  }

  eraseIfAbove(bytesMax: number): void {
    if (this.#isClosed || this.#length <= bytesMax || this.#pendingPreallocation !== undefined) return;
    try {
      ftruncateSync(this.#descriptor, 0);
    } catch {
      // The segment stays usable, and the next checkpoint tries again.
      return;
    }
    this.#length = 0;
    // Preallocate again at once, because recovery would treat an empty segment file as truncated.
    this.#grow().catch(() => undefined);
  }

  close(): void {
    this.#isClosed = true;
    // The process may continue, so a queued write must not find the descriptor number reused for another file.
    const close = (): void => closeSync(this.#descriptor);
    if (this.#pendingPreallocation === undefined) close();
    else this.#pendingPreallocation.then(close, close).catch(() => undefined);
  }

  #grow(): Promise<void> {
    this.#pendingPreallocation ??= this.#preallocate().finally(() => (this.#pendingPreallocation = undefined));
    return this.#pendingPreallocation;
  }

  async #preallocate(): Promise<void> {
    if (this.#length === 0) await syncFolder(this.#folder);
    for (let left = PREALLOCATION_BYTES; left > 0;) {
      // Never write after `close`, because the descriptor number may have been reused for another file.
      if (this.#isClosed) throw storeClosedError();
      const { bytesWritten } = await writeBytes(
        this.#descriptor,
        ZEROS,
        0,
        left,
        this.#length + PREALLOCATION_BYTES - left,
      );
      left -= bytesWritten;
    }
    this.#length += PREALLOCATION_BYTES;
  }
}
