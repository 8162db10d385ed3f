/** CRC-32, the checksum of records and pointers. */
import { crc32 } from 'node:zlib';
import portable from 'crc-32';
import { nativeChecksum, type Checksum } from './native-checksums.js';

/** Up to this size, a native call costs more than the sum in JavaScript. */
const SHORT_BYTES_MAX = 256;

let ofLongInput: Checksum | undefined;

/** Returns the checksum as an unsigned number. `previous` is the checksum of the input before these bytes. */
export function crc32OfBytes(bytes: Uint8Array, start: number, end: number, previous = 0): number {
  const input = bytes.subarray(start, end);
  if (input.length <= SHORT_BYTES_MAX) return portable.buf(input, previous) >>> 0;
  ofLongInput ??= nativeChecksum('crc32') ?? crc32;
  return ofLongInput(input, previous);
}
