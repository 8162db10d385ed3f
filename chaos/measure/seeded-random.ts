/** A seeded random number generator: mulberry32 (Ettinger, public domain), using two 32-bit words per number. */
export class SeededRandom {
  #state: number;

  constructor(seed: number) {
    this.#state = seed | 0;
  }

  /** Returns a uniform random number in [0, 1) with 53 bits of precision. */
  unit(): number {
    return ((this.#nextUint32() >>> 5) * 2 ** 26 + (this.#nextUint32() >>> 6)) / 2 ** 53;
  }

  /** Returns a random integer from 0 to `bound` - 1. */
  below(bound: number): number {
    return Math.floor(this.unit() * bound);
  }

  #nextUint32(): number {
    this.#state = (this.#state + 0x6d2b79f5) | 0;
    let word = Math.imul(this.#state ^ (this.#state >>> 15), this.#state | 1);
    word ^= word + Math.imul(word ^ (word >>> 7), word | 61);
    return word ^ (word >>> 14);
  }
}
