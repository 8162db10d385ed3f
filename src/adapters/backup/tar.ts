/** Streams a backup as a POSIX ustar archive. `tar x` and `tar c` convert between the archive and a backup folder. */
import { basename } from 'node:path';
import { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { extract, pack, type Pack } from 'tar-stream';
import { messageOf } from '../../core/errors.js';
import { CodecError } from '../wire/codec-error.js';
import type { BackupFile } from './part-files.js';

const BLOCK_BYTES = 512;
const TRUNCATED_MESSAGE = 'The backup is truncated: the tar file ends too early';
const DAMAGED_MESSAGE = 'The input is not a tar file, or is damaged';

export async function* toTar(files: AsyncIterable<BackupFile>): AsyncGenerator<Uint8Array, void, undefined> {
  const archive = pack();
  addFiles(archive, files).catch((error: unknown) => archive.destroy(error as Error));
  yield* archive as AsyncIterable<Uint8Array>;
}

async function addFiles(archive: Pack, files: AsyncIterable<BackupFile>): Promise<void> {
  for await (const { name, bytes } of files) {
    await new Promise<void>((resolve, reject) => {
      archive.entry({ name, mode: 0o600 }, bytes, (error) => (error ? reject(error) : resolve())).on('error', reject);
    });
  }
  archive.finalize();
}

/** Throws {@link CodecError} if the stream is not a tar archive or is truncated. */
export async function* fromTar(stream: AsyncIterable<Uint8Array>): AsyncGenerator<BackupFile, void, undefined> {
  const input = Readable.from(stream, { objectMode: false });
  try {
    yield* extractFiles(input);
    // Consume trailing padding so that the writing process does not fail with a broken pipe.
    await finished(input.unpipe().removeAllListeners('data').resume());
  } finally {
    input.destroy();
  }
}

async function* extractFiles(input: Readable): AsyncGenerator<BackupFile, void, undefined> {
  // The option admits V7 archives. It is missing from the package's types.
  const archive = extract({ allowUnknownFormat: true } as Parameters<typeof extract>[0]);
  const end = new EndMarkerDetector();
  input.on('data', (bytes: Uint8Array) => end.add(bytes));
  input.on('error', (error) => archive.destroy(error));
  input.pipe(archive);
  try {
    for await (const entry of archive) {
      if (end.isFound) return;
      const { name, size, type } = entry.header;
      end.expectAt(entry.offset + BLOCK_BYTES * (1 + Math.ceil(size / BLOCK_BYTES)));
      // tar-stream never ends the content of a directory that declares a size.
      if (type === 'directory') continue;
      const chunks: Uint8Array[] = [];
      for await (const chunk of entry) chunks.push(chunk as Uint8Array);
      if (type === 'file') yield { name: basename(name), bytes: Buffer.concat(chunks) };
    }
  } catch (error) {
    if (input.errored !== null) throw input.errored;
    // The errors of tar-stream have no codes.
    if (!end.isFound && messageOf(error) !== 'Unexpected end of data') throw new CodecError(DAMAGED_MESSAGE);
  }
  if (!end.isFound) throw new CodecError(TRUNCATED_MESSAGE);
}

/**
 * Finds the zero block that ends an archive. tar-stream skips that block, so it would accept an archive that is
 * truncated between two files, and reject a complete one that other output follows.
 */
class EndMarkerDetector {
  #chunks: { readonly offset: number; readonly bytes: Uint8Array }[] = [];
  #receivedBytes = 0;
  #markerOffset = 0;

  add(bytes: Uint8Array): void {
    // Only padding follows the marker. Skipping it bounds the memory for an archive on a zero-filled device.
    if (this.#receivedBytes >= this.#markerOffset + BLOCK_BYTES && this.isFound) return;
    this.#chunks.push({ offset: this.#receivedBytes, bytes });
    this.#receivedBytes += bytes.length;
  }

  /** Sets the offset at which the latest entry ends, and releases the input before it. */
  expectAt(position: number): void {
    this.#markerOffset = position;
    this.#chunks = this.#chunks.filter(({ offset, bytes }) => offset + bytes.length > position);
  }

  get isFound(): boolean {
    const slices = this.#chunks.map(({ offset, bytes }) => {
      const start = this.#markerOffset - offset;
      return bytes.subarray(Math.max(0, start), Math.max(0, start + BLOCK_BYTES));
    });
    return Buffer.concat(slices).equals(Buffer.alloc(BLOCK_BYTES));
  }
}
