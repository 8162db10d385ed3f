/**
 * YCSB's request distribution: some items are far more popular than others, and the popular ones are scattered.
 *
 * The ranks follow Gray et al., "Quickly Generating Billion-Record Synthetic Databases" (SIGMOD 1994); the scattering
 * is that of YCSB's ScrambledZipfianGenerator (Cooper et al., "Benchmarking Cloud Serving Systems with YCSB", 2010).
 */
import type { SeededRandom } from '../../chaos/measure/seeded-random.js';

/** YCSB's skew parameter. 0 would be uniform. */
export const ZIPFIAN_CONSTANT = 0.99;
/** YCSB always draws ranks from this many items, so that the Zipf normalization constant (zeta) can be precomputed. */
const SCRAMBLED_ITEMS = 10_000_000_000;
const SCRAMBLED_ZETA = 26.46902820178302;

/** The sum of 1 / rank^constant over the first `items` ranks, counted from 1. */
export function zeta(items: number, constant: number): number {
  let sum = 0;
  for (let rank = 1; rank <= items; rank += 1) sum += 1 / rank ** constant;
  return sum;
}

/** Draws ranks from 0 to items - 1. Rank r has probability 1 / (r + 1)^constant / zeta (approximately, for r >= 2). */
export class Zipfian {
  readonly #items: number;
  readonly #random: SeededRandom;
  readonly #zeta: number;
  readonly #alpha: number;
  readonly #eta: number;
  readonly #firstTwo: number;

  constructor(items: number, random: SeededRandom, knownZeta = zeta(items, ZIPFIAN_CONSTANT)) {
    this.#items = items;
    this.#random = random;
    this.#zeta = knownZeta;
    this.#alpha = 1 / (1 - ZIPFIAN_CONSTANT);
    this.#firstTwo = zeta(2, ZIPFIAN_CONSTANT);
    this.#eta = items > 2 ? (1 - (2 / items) ** (1 - ZIPFIAN_CONSTANT)) / (1 - this.#firstTwo / knownZeta) : 0;
  }

  next(): number {
    const unit = this.#random.unit();
    const share = unit * this.#zeta;
    if (share < 1 || this.#items === 1) return 0;
    if (share < this.#firstTwo || this.#items === 2) return 1;
    const rank = Math.floor(this.#items * (this.#eta * unit - this.#eta + 1) ** this.#alpha);
    return Math.min(rank, this.#items - 1);
  }
}

/** Draws Zipf-distributed indexes from 0 to items - 1. Ranks are hashed, so that popular items are not adjacent. */
export class ScrambledZipfian {
  readonly #items: number;
  readonly #ranks: Zipfian;

  /** `items` must be below 2^26. */
  constructor(items: number, random: SeededRandom) {
    this.#items = items;
    this.#ranks = new Zipfian(SCRAMBLED_ITEMS, random, SCRAMBLED_ZETA);
  }

  next(): number {
    return hashModulo(this.#ranks.next(), this.#items);
  }
}

const WORD = 2 ** 32;

/** Computes YCSB's fnvhash64 (the absolute value of a 64-bit FNV-1a hash) modulo `items`, using 32-bit halves. */
export function hashModulo(value: number, items: number): number {
  let high = 0xcbf29ce4;
  let low = 0x84222325;
  let octets = value;
  for (let i = 0; i < 8; i += 1) {
    low = (low ^ (octets & 0xff)) >>> 0;
    octets = Math.floor(octets / 256);
    // Multiply by the 64-bit FNV prime, 2^40 + 435.
    const product = low * 435;
    high = (high * 435 + Math.floor(product / WORD) + ((low << 8) >>> 0)) >>> 0;
    low = product >>> 0;
  }
  if (high >= WORD / 2) {
    high = low === 0 ? (WORD - high) % WORD : WORD - 1 - high;
    low = (WORD - low) % WORD;
  }
  return ((high % items) * (WORD % items) + (low % items)) % items;
}
