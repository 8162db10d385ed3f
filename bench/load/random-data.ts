/** Keys and values that give a store no advantage from key order or compression. */
import { createCipheriv, createHash, hash } from 'node:crypto';

/** Far larger than the window of a block compressor, so that repeated bytes are too far apart to be found. */
const POOL_BYTES = 16 * 1024 * 1024;

export const SCATTERED_PREFIX = 'new-';

/** Returns a distinct key for each index. Consecutive indexes are far apart in key order. */
export function scatteredKey(index: number): string {
  return SCATTERED_PREFIX + hash('md5', String(index));
}

export class IncompressibleValues {
  readonly #pool: Uint8Array;
  #offset = 0;

  constructor(
    readonly bytes: number,
    seed: number,
  ) {
    const key = createHash('sha256').update(String(seed)).digest();
    this.#pool = new Uint8Array(createCipheriv('aes-256-ctr', key, Buffer.alloc(16)).update(Buffer.alloc(POOL_BYTES)));
  }

  next(): Uint8Array {
    this.#offset = (this.#offset + this.bytes) % (POOL_BYTES - this.bytes);
    return this.#pool.subarray(this.#offset, this.#offset + this.bytes);
  }
}
