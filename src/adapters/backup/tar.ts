/** Streams a backup as a POSIX ustar archive. `tar x` and `tar c` convert between the archive and a backup folder. */
import { basename } from 'node:path';
import { CodecError } from '../wire/codec-error.js';
import type { BackupFile } from './part-files.js';

const BLOCK_BYTES = 512;
/** Offset and length of the tar header fields. */
const NAME = [0, 100] as const;
const SIZE = [124, 12] as const;
const CHECKSUM = [148, 8] as const;
const KIND_AT = 156;
const FILE = '0';

export async function* toTar(files: AsyncIterable<BackupFile>): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const { name, bytes } of files) {
    yield headerOf(name, bytes.length);
    yield bytes;
    yield new Uint8Array(paddingOf(bytes.length));
  }
  yield new Uint8Array(2 * BLOCK_BYTES);
}

/** Throws {@link CodecError} if the stream is not a tar archive or is truncated. */
export async function* fromTar(stream: AsyncIterable<Uint8Array>): AsyncGenerator<BackupFile, void, undefined> {
  const input = new Input(stream);
  for (;;) {
    const header = await input.take(BLOCK_BYTES);
    if (header.every((byte) => byte === 0)) break;
    if (numberAt(header, CHECKSUM) !== checksumOf(header))
      throw new CodecError('The input is not a tar file, or is damaged');
    const size = numberAt(header, SIZE);
    const bytes = await input.take(size);
    await input.take(paddingOf(size));
    const kind = String.fromCharCode(header[KIND_AT]!);
    if (kind === FILE) yield { name: basename(textAt(header, NAME)), bytes };
  }
  // Consume trailing padding so that the writing process does not fail with a broken pipe.
  await input.drain();
}

function headerOf(name: string, size: number): Uint8Array {
  const header = Buffer.alloc(BLOCK_BYTES);
  const octal = (value: number, length: number): string => `${value.toString(8).padStart(length - 1, '0')}\0`;
  header.write(name, NAME[0]);
  header.write(`${octal(0o600, 8)}${octal(0, 8)}${octal(0, 8)}`, 100);
  header.write(octal(size, SIZE[1]), SIZE[0]);
  header.write(octal(Math.floor(Date.now() / 1_000), 12), 136);
  header.write(FILE, KIND_AT);
  header.write('ustar\x0000', 257);
  header.write(octal(checksumOf(header), CHECKSUM[1]), CHECKSUM[0]);
  return header;
}

/** Sums the header bytes, counting the checksum field as spaces. */
function checksumOf(header: Uint8Array): number {
  const [from, length] = CHECKSUM;
  const isOwn = (at: number): boolean => at >= from && at < from + length;
  return header.reduce((sum, byte, at) => sum + (isOwn(at) ? 0x20 : byte), 0);
}

function textAt(header: Uint8Array, [from, length]: readonly [number, number]): string {
  return Buffer.from(header.subarray(from, from + length))
    .toString('utf8')
    .split('\0', 1)[0]!;
}

function numberAt(header: Uint8Array, field: readonly [number, number]): number {
  const text = textAt(header, field).trim();
  return /^[0-7]+$/.test(text) ? parseInt(text, 8) : NaN;
}

function paddingOf(size: number): number {
  return (BLOCK_BYTES - (size % BLOCK_BYTES)) % BLOCK_BYTES;
}

/** Reads an exact number of bytes at a time from a stream. */
class Input {
  readonly #stream: AsyncIterator<Uint8Array>;
  #chunks: Uint8Array[] = [];
  #length = 0;

  constructor(stream: AsyncIterable<Uint8Array>) {
    this.#stream = stream[Symbol.asyncIterator]();
  }

  async take(length: number): Promise<Uint8Array> {
    while (this.#length < length) {
      const next = await this.#stream.next();
      if (next.done === true) throw new CodecError('The backup is truncated: the tar file ends too early');
      this.#chunks.push(next.value);
      this.#length += next.value.length;
    }
    const all = this.#chunks.length === 1 ? this.#chunks[0]! : Buffer.concat(this.#chunks);
    this.#chunks = [all.subarray(length)];
    this.#length -= length;
    return all.subarray(0, length);
  }

  async drain(): Promise<void> {
    while ((await this.#stream.next()).done !== true);
  }
}
