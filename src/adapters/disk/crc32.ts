/** CRC-32, the checksum of records and pointers. */
import { crc32 } from 'node:zlib';
import portable from 'crc-32';
import { nativeChecksum, type Checksum } from './native-checksums.js';

/** Up to this input size, computing the CRC in JavaScript is faster than calling native code. */
const JS_CRC_INPUT_BYTES_MAX = 256;

let nativeCrc32: Checksum | undefined;

/** Returns the checksum as an unsigned number. `previous` is the checksum of the input before these bytes. */
export function crc32OfBytes(bytes: Uint8Array, start: number, end: number, previous = 0): number {
  const input = bytes.subarray(start, end);
  if (input.length <= JS_CRC_INPUT_BYTES_MAX) return portable.buf(input, previous) >>> 0;
  nativeCrc32 ??= nativeChecksum('crc32') ?? crc32;
  return nativeCrc32(input, previous);
}
