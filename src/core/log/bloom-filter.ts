/**
 * A scalable Bloom filter: when its newest layer is full, it adds a layer of twice the size. It takes 2 to 4 bytes per
 * key, and each full layer adds about 0.06 % of false positives. The same additions always give the same bits.
 */
import { readUint32, writeUint32 } from '../register/packed-numbers.js';

const BYTES_PER_KEY = 2;
const PROBES_PER_KEY = 8;
const FIRST_LAYER_BYTES = 2_048;
/** Keeps a bit's index within 31 bits. */
const LAYER_BYTES_MAX = 2 ** 28;
const HEAD_BYTES = 4;

/** A Bloom filter that grows as keys are added. Its methods take each key as two independent 32-bit hashes. */
export class BloomFilter {
  readonly #layers: Uint8Array[] = [];
  /** How many more keys the newest layer takes. */
  #remainingCapacity = 0;

  static decode(bytes: Uint8Array): BloomFilter {
    const filter = new BloomFilter();
    for (let at = HEAD_BYTES; at < bytes.length;) {
      const layer = filter.#grow();
      layer.set(bytes.subarray(at, at + layer.length));
      at += layer.length;
    }
    filter.#remainingCapacity = readUint32(bytes, 0);
    return filter;
  }

  /** The number of keys added. */
  get size(): number {
    return this.#bytes / BYTES_PER_KEY - this.#remainingCapacity;
  }

  mayContain(first: number, second: number): boolean {
    for (let at = this.#layers.length - 1; at >= 0; at -= 1) if (hasBits(this.#layers[at]!, first, second)) return true;
    return false;
  }

  /** Returns whether the filter changed. */
  add(first: number, second: number): boolean {
    if (this.mayContain(first, second)) return false;
    const layer = this.#remainingCapacity === 0 ? this.#grow() : this.#layers.at(-1)!;
    this.#remainingCapacity -= 1;
    for (let probe = 0; probe < PROBES_PER_KEY; probe += 1) {
      const bit = bitOf(layer, first, second, probe);
      layer[bit >>> 3]! |= 1 << (bit & 7);
    }
    return true;
  }

  encode(): Uint8Array {
    const bytes = new Uint8Array(HEAD_BYTES + this.#bytes);
    writeUint32(bytes, 0, this.#remainingCapacity);
    let at = HEAD_BYTES;
    for (const layer of this.#layers) {
      bytes.set(layer, at);
      at += layer.length;
    }
    return bytes;
  }

  get #bytes(): number {
    return this.#layers.reduce((sum, { length }) => sum + length, 0);
  }

  #grow(): Uint8Array {
    const layer = new Uint8Array(Math.min(FIRST_LAYER_BYTES * 2 ** this.#layers.length, LAYER_BYTES_MAX));
    this.#layers.push(layer);
    this.#remainingCapacity = layer.length / BYTES_PER_KEY;
    return layer;
  }
}

function hasBits(layer: Uint8Array, first: number, second: number): boolean {
  for (let probe = 0; probe < PROBES_PER_KEY; probe += 1) {
    const bit = bitOf(layer, first, second, probe);
    if ((layer[bit >>> 3]! & (1 << (bit & 7))) === 0) return false;
  }
  return true;
}

/** Double hashing. The step is odd and the layer's size a power of two, so the probes are distinct. */
function bitOf(layer: Uint8Array, first: number, second: number, probe: number): number {
  return (first + Math.imul(probe, second | 1)) & (layer.length * 8 - 1);
}
