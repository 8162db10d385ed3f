/** Part files are gzip files. Deflate is the slowest step of a backup, so data that hardly shrinks is only stored. */
import { promisify } from 'node:util';
import { constants, gunzip, gzip } from 'node:zlib';

const SAMPLE_COUNT = 4;
/** The size of deflate's window. */
const SAMPLE_BYTES = 32 * 1024;
const COMPRESSED_SHARE_MAX = 0.8;
/**
 * The limit on zlib's output chunk size. Large chunks are faster: each chunk takes a thread pool call, and joining
 * several takes a copy.
 */
const CHUNK_BYTES_MAX = 32 * 1024 * 1024;

/** Gzips a part file. The output is deterministic, so a later backup can reuse an unchanged file. */
export async function compress(bytes: Uint8Array): Promise<Uint8Array<ArrayBuffer>> {
  return gzipAtLevel((await isCompressible(bytes)) ? constants.Z_BEST_SPEED : constants.Z_NO_COMPRESSION, bytes);
}

export async function decompress(bytes: Uint8Array): Promise<Uint8Array> {
  // A gzip file ends with the size of its content.
  const size = bytes.length < 4 ? 0 : Buffer.from(bytes.subarray(-4)).readUInt32LE();
  const { buffer, byteOffset, length } = await promisify(gunzip)(bytes, { chunkSize: chunkSizeFor(size) });
  // Views of a plain array are cheaper to create than those of a Buffer.
  return new Uint8Array(buffer, byteOffset, length);
}

async function isCompressible(bytes: Uint8Array): Promise<boolean> {
  const stride = Math.floor(bytes.length / SAMPLE_COUNT);
  if (stride < SAMPLE_BYTES) return true;
  const sample = Buffer.concat(
    Array.from({ length: SAMPLE_COUNT }, (_, at) => bytes.subarray(at * stride, at * stride + SAMPLE_BYTES)),
  );
  return (await gzipAtLevel(constants.Z_BEST_SPEED, sample)).length <= sample.length * COMPRESSED_SHARE_MAX;
}

function gzipAtLevel(level: number, bytes: Uint8Array): Promise<Uint8Array<ArrayBuffer>> {
  return promisify(gzip)(bytes, { level, chunkSize: chunkSizeFor(bytes.length) });
}

/** Leaves space for the headers of the file and its blocks. */
function chunkSizeFor(contentBytes: number): number {
  return Math.min(CHUNK_BYTES_MAX, Math.ceil(contentBytes * 1.001) + constants.Z_MIN_CHUNK);
}
