/** Turns the bytes of an import file into UTF-8: decompresses, transcodes, and names binary formats. */
import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { FulcrumError, invalidArgument, messageOf } from '../../core/errors.js';

export type Chunks = AsyncIterable<Buffer>;

export interface Input {
  /** The first bytes, for detecting the format. */
  readonly head: Buffer;
  /** All bytes, including the head. */
  readonly chunks: Chunks;
}

/** The format, and the header row of a CSV file, must be evident within this many bytes. */
export const HEAD_BYTES = 64 * 1024;
const SIGNATURE_BYTES = 20;

const DECOMPRESS_ADVICE = 'Decompress it first; only one layer of gzip is read directly';
const CONVERT_ADVICE = 'Save the data as CSV or JSON first';
/** Patterns for the first bytes in Latin-1, with the name of the format and a remedy. */
/* oxlint-disable no-control-regex -- File signatures are binary. */
const BINARY_FORMATS: readonly (readonly [RegExp, string, string])[] = [
  [
    /^(REDIS\d{4}|VALKEY\d{3})[\xf0-\xff]/,
    'a Redis RDB file',
    'Load it into a Redis server and run: fulcrum copy --from redis://HOST:6379',
  ],
  [/^.{16}\xed\xda\x0c\xed/s, 'an etcd snapshot', 'Import the output of: etcdctl get "" --prefix -w json'],
  [/^PK\x03\x04/, 'a ZIP archive or an Excel workbook', 'Unpack it, or save the sheet as CSV'],
  [/^\xd0\xcf\x11\xe0/, 'an Excel workbook', CONVERT_ADVICE],
  [/^SQLite format 3\0/, 'an SQLite database', CONVERT_ADVICE],
  [/^PAR1\x15/, 'a Parquet file', CONVERT_ADVICE],
  [/^\x1f\x8b/, 'compressed with gzip twice', DECOMPRESS_ADVICE],
  [/^\x28\xb5\x2f\xfd/, 'compressed with zstd', DECOMPRESS_ADVICE],
  [/^\xfd7zXZ/, 'compressed with xz', DECOMPRESS_ADVICE],
  [/^BZh\d1AY&SY/, 'compressed with bzip2', DECOMPRESS_ADVICE],
  [/^(\xff\xfe\0\0|\0\0\xfe\xff)/, 'UTF-32 text', 'Save it as UTF-8'],
  [/^.{257}ustar[\0 ]/s, 'a tar archive', 'Unpack it or, if it is a backup, use fulcrum restore'],
];

/** Opens a stream as UTF-8 without a byte order mark. Throws INVALID_ARGUMENT for a known binary format. */
export async function openText(source: Chunks, encoding: string | undefined): Promise<Input> {
  const hasSignature = (head: Buffer): boolean => head.length >= SIGNATURE_BYTES;
  let input = await peek(source, hasSignature);
  if (input.head[0] === 0x1f && input.head[1] === 0x8b) input = await peek(gunzip(input.chunks), hasSignature);
  const start = input.head.toString('latin1', 0, 512);
  const binary = BINARY_FORMATS.find(([signature]) => signature.test(start));
  if (binary !== undefined) throw invalidArgument(`The input is ${binary[1]}, which import cannot read. ${binary[2]}.`);
  if (start.startsWith('\xef\xbb\xbf')) return peek(skipBytes(3, input.chunks), canDetectFormat);
  const from = detectUtf16(start) ?? encoding ?? 'utf-8';
  return peek(from === 'utf-8' ? input.chunks : transcode(input.chunks, from), canDetectFormat);
}

/**
 * Reopens text that looks like Windows-1252, in which Western editions of Excel save CSV. Returns undefined for other
 * text: damaged UTF-8 has valid sequences too, and other scripts have runs of non-ASCII bytes, or bytes such as 0x81.
 */
export async function asWindows1252({ head, chunks }: Input): Promise<Input | undefined> {
  // The head may end inside a UTF-8 sequence.
  const text = head.toString('latin1');
  const isOther = /[\xc2-\xdf][\x80-\xbf]|[\x80-\xff]{3}|[\x81\x83\x8d\x8f\x90\x9d]/.test(text);
  if (isOther || !/[\x80-\xff]/.test(text.slice(0, HEAD_BYTES - 3))) return undefined;
  return peek(transcode(chunks, 'windows-1252'), canDetectFormat);
}

function detectUtf16(start: string): string | undefined {
  if (/^(\xff\xfe|[^\0]\0[^\0]\0)/.test(start)) return 'utf-16le';
  return /^(\xfe\xff|\0[^\0]\0[^\0])/.test(start) ? 'utf-16be' : undefined;
}

/**
 * Whether enough input has arrived to detect its format. One complete NDJSON line suffices, so that records from a slow
 * pipe are stored as they arrive.
 */
function canDetectFormat(head: Buffer): boolean {
  return head.length >= HEAD_BYTES || /^\{"[^\n]*\}\r?\n/.test(head.toString('latin1'));
}

async function peek(source: Chunks, isEnough: (head: Buffer) => boolean): Promise<Input> {
  const iterator = source[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (!isEnough(head)) {
    const next = await iterator.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  async function* all(): AsyncGenerator<Buffer> {
    yield head;
    yield* { [Symbol.asyncIterator]: () => iterator };
  }
  return { head: head.subarray(0, HEAD_BYTES), chunks: all() };
}

async function* skipBytes(count: number, chunks: Chunks): AsyncGenerator<Buffer> {
  let left = count;
  for await (const chunk of chunks) {
    yield chunk.subarray(left);
    left = Math.max(0, left - chunk.length);
  }
}

async function* gunzip(chunks: Chunks): AsyncGenerator<Buffer> {
  try {
    // The pipeline destroys its last stream with any error, so the iteration reports it.
    yield* pipeline(Readable.from(chunks), createGunzip({ chunkSize: HEAD_BYTES }), () => undefined) as Chunks;
  } catch (error) {
    if (error instanceof FulcrumError) throw error;
    throw invalidArgument(`The gzip data is damaged or incomplete (${messageOf(error)}). Get a new copy.`, error);
  }
}

async function* transcode(chunks: Chunks, encoding: string): AsyncGenerator<Buffer> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  const decode = (chunk?: Buffer): Buffer => {
    try {
      return Buffer.from(decoder.decode(chunk, { stream: chunk !== undefined }));
    } catch (error) {
      throw invalidArgument(`The input is not valid ${encoding}. Save it as UTF-8.`, error);
    }
  };
  for await (const chunk of chunks) yield decode(chunk);
  yield decode();
}
