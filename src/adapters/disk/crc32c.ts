/** CRC-32C, the checksum of LevelDB's files. Its speed determines how long a node with much data takes to start. */
import portable from 'crc-32/crc32c.js';
import { nativeChecksum, type Checksum } from './native-checksums.js';

let implementation: Checksum | undefined;

/** Returns the checksum as an unsigned number. `previous` is the checksum of the bytes before these. */
export function crc32c(bytes: Uint8Array, previous = 0): number {
  implementation ??= nativeChecksum('crc32c') ?? ((input, seed) => portable.buf(input, seed) >>> 0);
  return implementation(bytes, previous);
}
