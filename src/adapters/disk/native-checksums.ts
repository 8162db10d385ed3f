/** Loads the optional native package that uses the CPU's CRC instructions. It is not built for every platform. */
import { createRequire } from 'node:module';

export type Checksum = (bytes: Uint8Array, previous: number) => number;

export function nativeChecksum(name: 'crc32' | 'crc32c'): Checksum | undefined {
  try {
    return (createRequire(import.meta.url)('@node-rs/crc32') as Record<typeof name, Checksum>)[name];
  } catch {
    return undefined;
  }
}
