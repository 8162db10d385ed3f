/** CRC-32C, the checksum of LevelDB's files. Its speed determines how long a node with much data takes to start. */
import { createRequire } from 'node:module';
import portable from 'crc-32/crc32c.js';

type Checksum = (bytes: Uint8Array, previous: number) => number;

let implementation: Checksum | undefined;

/** Returns the checksum as an unsigned number. `previous` is the checksum of the bytes before these. */
export function crc32c(bytes: Uint8Array, previous = 0): number {
  implementation ??= load();
  return implementation(bytes, previous);
}

/** The optional native package uses the CPU's CRC instructions, but is not built for every platform. */
function load(): Checksum {
  try {
    return (createRequire(import.meta.url)('@node-rs/crc32') as { readonly crc32c: Checksum }).crc32c;
  } catch {
    return (bytes, previous) => portable.buf(bytes, previous) >>> 0;
  }
}
