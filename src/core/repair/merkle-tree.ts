/**
 * A hash tree over the keys that share their home replicas (Merkle 1987; PROTOCOL.md rule 16), kept up to date
 * with every accepted write: five sums, whatever the number of keys. It takes 560 KB and holds no keys.
 *
 * A digest is two 32-bit lanes; that of many keys is their sum in each lane. So it depends on no order, and a
 * record that is replaced is subtracted and added again. Two sets that differ have equal digests once in 2^64.
 */
import { isNone, type Ballot } from '../register/ballot.js';
import { hashText } from '../hash.js';

/** Children of an inner node. */
export const FAN_OUT = 16;
/** Levels below the root. */
export const DEPTH = 4;
export const LEAVES = FAN_OUT ** DEPTH;

/** Two seeds, neither of them that of the ring: the keys of one of its ranges spread over all leaves. */
const PLACE_SEED = 0x6d65726b;
const SECOND_SEED = 0x6c652d32;

const LEAF_SHIFT = 16;
const HIGH = 2 ** 32;

/** A digest is so many 32-bit words. */
export const DIGEST_WORDS = 2;

/** Index of the first node of each level when all levels stand in one row. */
const FIRST = Array.from({ length: DEPTH + 1 }, (_, level) => (FAN_OUT ** level - 1) / (FAN_OUT - 1));
const NODES = (FAN_OUT ** (DEPTH + 1) - 1) / (FAN_OUT - 1);

export class MerkleTree {
  readonly #sums = new Uint32Array(NODES * DIGEST_WORDS);

  /** The accepted ballot of a key was `before` and is `after` now; none: it has no record. */
  update(key: string, before: Ballot, after: Ballot): void {
    const place = placeOf(key);
    const second = hashText(key, SECOND_SEED);
    let first = 0;
    let other = 0;
    if (!isNone(after)) {
      first += lane(place, after);
      other += lane(second, after);
    }
    if (!isNone(before)) {
      first -= lane(place, before);
      other -= lane(second, before);
    }
    this.#add(leafAt(place), first, other);
  }

  /** These keys are in it, too; none of them was. */
  merge(other: MerkleTree): void {
    // A node merges all of its trees in one turn: an iterator would make a pair for each of their 140,000 words.
    const [sums, added] = [this.#sums, other.#sums];
    for (let at = 0; at < sums.length; at += 1) if (added[at] !== 0) sums[at] = sums[at]! + added[at]!;
  }

  root(): Uint32Array {
    return this.#sums.slice(0, DIGEST_WORDS);
  }

  /** Whether there are keys in this leaf. */
  hasKeys(leaf: number): boolean {
    const at = (FIRST[DEPTH]! + leaf) * DIGEST_WORDS;
    return this.#sums[at] !== 0 || this.#sums[at + 1] !== 0;
  }

  /** The digests of the children of these nodes of a level (0: the root), those of the first node first. */
  children(level: number, nodes: readonly number[]): Uint32Array {
    const words = FAN_OUT * DIGEST_WORDS;
    const digests = new Uint32Array(nodes.length * words);
    nodes.forEach((node, index) => {
      const from = (FIRST[level + 1]! + node * FAN_OUT) * DIGEST_WORDS;
      digests.set(this.#sums.subarray(from, from + words), index * words);
    });
    return digests;
  }

  #add(leaf: number, first: number, other: number): void {
    let node = leaf;
    for (let level = DEPTH; level >= 0; level -= 1) {
      const at = (FIRST[level]! + node) * DIGEST_WORDS;
      // Typed arrays of 32 bits wrap around, in sums as in differences.
      this.#sums[at] = this.#sums[at]! + first;
      this.#sums[at + 1] = this.#sums[at + 1]! + other;
      node = Math.floor(node / FAN_OUT);
    }
  }
}

/** Whether these nodes may be asked for: what comes from a peer is not trusted to be in range. */
export function areNodes(level: number, nodes: readonly number[]): boolean {
  if (!Number.isInteger(level) || level < 0 || level >= DEPTH) return false;
  return nodes.every((node) => Number.isInteger(node) && node >= 0 && node < FAN_OUT ** level);
}

/** 32 bits of the key, whatever the ring looks like; the upper 16 name its leaf. */
export function placeOf(key: string): number {
  return hashText(key, PLACE_SEED);
}

export function leafAt(place: number): number {
  return place >>> LEAF_SHIFT;
}

/** Names of keys in the order of their leaves: an index under them lists the keys of a leaf without a scan. */
export function placeName(key: string): string {
  return hex(placeOf(key), 8) + key;
}

export function keyOfPlaceName(name: string): string {
  return name.slice(8);
}

/** The text with which the names of the keys of a leaf begin, and no others. */
export function leafPrefix(leaf: number): string {
  return hex(leaf, 4);
}

/** The ballot's node is left out, as in a version: its incarnation already tells processes apart. */
function lane(keyHash: number, { time, sub, incarnation }: Ballot): number {
  return hashText(incarnation, fold(fold(fold(keyHash, time | 0), Math.floor(time / HIGH)), sub));
}

/** The finalizer of MurmurHash3, over one more word. */
function fold(hash: number, word: number): number {
  let h = hash ^ Math.imul(word, 0x9e3779b1);
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) + 0x9e3779b9;
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, '0');
}
