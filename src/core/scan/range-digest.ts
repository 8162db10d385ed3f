/** The digest by which replicas compare their rows for a range without sending them. */
import { hashTextTwice } from '../util/hash.js';
import type { RangeRow } from './range-rows.js';

const UINT32_RANGE = 2 ** 32;

const SEEDS = Int32Array.of(0x2f6b_1c35, 0x71a9_40d3);

/** Returns a 64-bit hash of the rows' keys, ballots and statuses. Equal ballots imply equal states (rule 5). */
export function digestOf(rows: readonly RangeRow[]): Uint32Array {
  // A few processes wrote all the rows, so each incarnation is hashed only once.
  const writers = new Map<string, Int32Array>();
  const hashes = SEEDS.slice();
  for (const { key, accepted, status } of rows) {
    const { time, sub, incarnation } = accepted;
    let writer = writers.get(incarnation);
    if (writer === undefined) {
      writers.set(incarnation, (writer = SEEDS.slice()));
      hashTextTwice(incarnation, writer);
    }
    // The upper word of a time has 21 bits, which leaves the top bit for the status.
    const upper = Math.floor(time / UINT32_RANGE) | (status === 'expired' ? 1 << 31 : 0);
    hashes[0] = mixWord(mixWord(mixWord(mixWord(hashes[0]!, time | 0), upper), sub | 0), writer[0]!);
    hashes[1] = mixWord(mixWord(mixWord(mixWord(hashes[1]!, writer[1]!), sub | 0), upper), time | 0);
    hashTextTwice(key, hashes);
  }
  return Uint32Array.of(hashes[0]!, hashes[1]!);
}

export function sameDigest(a: Uint32Array, b: Uint32Array): boolean {
  return a.length === b.length && a.every((word, index) => word === b[index]);
}

/** Mixes a word into a hash with MurmurHash3's finalizer. */
function mixWord(hash: number, word: number): number {
  let h = hash ^ word;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return ((h ^ (h >>> 16)) + 0x9e3779b9) | 0;
}
