/** Turns the bytes of an import file into UTF-8: decompresses, transcodes, and names binary formats. */
import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { FulcrumError, invalidArgument, messageOf } from '../../core/errors.js';
import { HEAD_BYTES, peek, type Chunks, type Input } from '../peek.js';
import { asUtf8 } from '../text-stream.js';

const SIGNATURE_BYTES = 20;

const DECOMPRESS_ADVICE = 'Decompress it first; only one layer of gzip is read directly';
const ENCODING_ADVICE = 'Save it as UTF-8, or name its encoding, such as --encoding windows-1252 or utf-16le';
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

/** Opens a stream as UTF-8 without a byte order mark. Throws INVALID_ARGUMENT for invalid text or a binary format. */
export async function openText(source: Chunks, encoding: string | undefined): Promise<Input> {
  const hasSignature = (head: Buffer): boolean => head.length >= SIGNATURE_BYTES;
  let input = await peek(source, hasSignature);
  if (input.head[0] === 0x1f && input.head[1] === 0x8b) input = await peek(gunzip(input.chunks), hasSignature);
  const start = input.head.toString('latin1', 0, 512);
  const binary = BINARY_FORMATS.find(([signature]) => signature.test(start));
  if (binary !== undefined) throw invalidArgument(`The input is ${binary[1]}, which import cannot read. ${binary[2]}.`);
  return peek(asUtf8(input.chunks, { name: 'The input', remedy: ENCODING_ADVICE, encoding }), canDetectFormat);
}

/**
 * Whether enough input has arrived to detect its format. One complete NDJSON line suffices, so that records from a slow
 * pipe are stored as they arrive.
 */
function canDetectFormat(head: Buffer): boolean {
  return head.length >= HEAD_BYTES || /^\{"[^\n]*\}\r?\n/.test(head.toString('latin1'));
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
