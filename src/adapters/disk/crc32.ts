/** CRC-32, the checksum of records and pointers. A native call costs more than summing a short input here. */
import { crc32 } from 'node:zlib';
import { nativeChecksum, type Checksum } from './native-checksums.js';

const SHORT_BYTES_MAX = 320;
const POLYNOMIAL = 0xedb8_8320;

/** The four tables of the slicing-by-4 algorithm. */
const TABLES = new Int32Array(4 * 256);
for (let index = 0; index < TABLES.length; index += 1) {
  let crc = index < 256 ? index : TABLES[index - 256]!;
  for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (-(crc & 1) & POLYNOMIAL);
  TABLES[index] = crc;
}

let ofLongInput: Checksum | undefined;

/** Returns the checksum as an unsigned number. `previous` is the checksum of the input before these bytes. */
export function crc32OfBytes(bytes: Uint8Array, start: number, end: number, previous = 0): number {
  if (end - start > SHORT_BYTES_MAX) {
    ofLongInput ??= nativeChecksum('crc32') ?? crc32;
    return ofLongInput(bytes.subarray(start, end), previous);
  }
  const tables = TABLES;
  let crc = ~previous;
  let at = start;
  for (; at + 4 <= end; at += 4)
    crc =
      tables[768 + ((crc ^ bytes[at]!) & 255)]! ^
      tables[512 + (((crc >>> 8) ^ bytes[at + 1]!) & 255)]! ^
      tables[256 + (((crc >>> 16) ^ bytes[at + 2]!) & 255)]! ^
      tables[(crc >>> 24) ^ bytes[at + 3]!]!;
  for (; at < end; at += 1) crc = (crc >>> 8) ^ tables[(crc ^ bytes[at]!) & 255]!;
  return ~crc >>> 0;
}

/** Returns the checksum of the text in UTF-8. */
export function crc32OfText(text: string): number {
  if (text.length > SHORT_BYTES_MAX / 4) return crc32(text);
  const tables = TABLES;
  let crc = -1;
  for (let at = 0; at < text.length; at += 1) {
    const unit = text.charCodeAt(at);
    if (unit >= 0x80) return crc32(text);
    crc = (crc >>> 8) ^ tables[(crc ^ unit) & 255]!;
  }
  return ~crc >>> 0;
}
