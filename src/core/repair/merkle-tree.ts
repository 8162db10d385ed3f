/**
 * A Merkle tree over the keys of one replica set (Merkle 1987; docs/protocol.md rule 16). It takes a fixed 560 KB,
 * stores no keys, and each write updates five tree nodes.
 *
 * A digest is two 32-bit sums of per-key hashes. It is therefore independent of order, and a write subtracts the old
 * hash and adds the new one. Different key sets collide with probability 2^-64.
 */
import { isNoBallot, type Ballot } from '../register/ballot.js';
import { hashText, hashTextTwice } from '../util/hash.js';

/** Children of an inner node. */
export const FAN_OUT = 16;
/** Levels below the root. */
export const DEPTH = 4;
export const LEAF_COUNT = FAN_OUT ** DEPTH;

/**
 * These hash seeds differ from the hash ring's, so that keys that are adjacent on the ring spread over all Merkle
 * leaves.
 */
const LEAF_SEED = 0x6d65726b;
const SECOND_SEED = 0x6c652d32;

const LEAF_SHIFT = 16;
const UINT32_RANGE = 2 ** 32;

/** 32-bit words per digest. */
export const DIGEST_WORDS = 2;

/** The index of each level's first node in the flat array. */
const LEVEL_START_INDEXES = Array.from({ length: DEPTH + 1 }, (_, level) => (FAN_OUT ** level - 1) / (FAN_OUT - 1));
const TREE_NODE_COUNT = (FAN_OUT ** (DEPTH + 1) - 1) / (FAN_OUT - 1);

/** A flat list of amounts to add to leaves: a leaf's index, then one amount per digest word. */
export type LeafSums = number[];
export const LEAF_SUM_WORDS = 1 + DIGEST_WORDS;

export class MerkleTree {
  readonly #sums = new Uint32Array(TREE_NODE_COUNT * DIGEST_WORDS);

  /** Records a change of a key's accepted ballot, also in `changes` if given. NO_BALLOT means no record. */
  update(key: string, before: Ballot, after: Ballot, changes?: LeafSums): void {
    const leaf = hashKey(key);
    hashBallot(after);
    let first = contribution[0]!;
    let other = contribution[1]!;
    hashBallot(before);
    first = (first - contribution[0]!) | 0;
    other = (other - contribution[1]!) | 0;
    this.addToLeaf(leaf, first, other);
    changes?.push(leaf, first, other);
  }

  /** Returns the digests of the leaves that have keys. */
  leafSums(): LeafSums {
    const found: LeafSums = [];
    const visit = (level: number, node: number): void => {
      const at = (LEVEL_START_INDEXES[level]! + node) * DIGEST_WORDS;
      if (this.#sums[at] === 0 && this.#sums[at + 1] === 0) return;
      if (level === DEPTH) found.push(node, this.#sums[at]! | 0, this.#sums[at + 1]! | 0);
      else for (let child = 0; child < FAN_OUT; child += 1) visit(level + 1, node * FAN_OUT + child);
    };
    visit(0, 0);
    return found;
  }

  /** Adds another tree's keys. The two key sets must be disjoint. */
  merge(other: MerkleTree): void {
    // All trees are merged in one event loop iteration, so avoid an iterator that allocates for each of 140,000 words.
    const [sums, added] = [this.#sums, other.#sums];
    for (let at = 0; at < sums.length; at += 1) if (added[at] !== 0) sums[at] = sums[at]! + added[at]!;
  }

  root(): Uint32Array {
    return this.#sums.slice(0, DIGEST_WORDS);
  }

  /** Whether there are keys in this leaf. */
  hasKeys(leaf: number): boolean {
    const at = (LEVEL_START_INDEXES[DEPTH]! + leaf) * DIGEST_WORDS;
    return this.#sums[at] !== 0 || this.#sums[at + 1] !== 0;
  }

  /** Returns the concatenated digests that these leaves would have without the given records. */
  leavesWithout(
    leaves: readonly number[],
    records: readonly { readonly key: string; readonly accepted: Ballot }[],
  ): Uint32Array {
    const digests = new Uint32Array(leaves.length * DIGEST_WORDS);
    const offsets = new Map(leaves.map((leaf, index) => [leaf, index * DIGEST_WORDS]));
    for (const [leaf, at] of offsets) {
      const from = (LEVEL_START_INDEXES[DEPTH]! + leaf) * DIGEST_WORDS;
      digests.set(this.#sums.subarray(from, from + DIGEST_WORDS), at);
    }
    for (const { key, accepted } of records) {
      const at = offsets.get(hashKey(key));
      if (at === undefined) continue;
      hashBallot(accepted);
      digests[at] = digests[at]! - contribution[0]!;
      digests[at + 1] = digests[at + 1]! - contribution[1]!;
    }
    return digests;
  }

  /** Returns the concatenated child digests of the given nodes. Level 0 is the root. */
  children(level: number, nodes: readonly number[]): Uint32Array {
    const words = FAN_OUT * DIGEST_WORDS;
    const digests = new Uint32Array(nodes.length * words);
    nodes.forEach((node, index) => {
      const from = (LEVEL_START_INDEXES[level + 1]! + node * FAN_OUT) * DIGEST_WORDS;
      digests.set(this.#sums.subarray(from, from + words), index * words);
    });
    return digests;
  }

  addToLeaf(leaf: number, first: number, other: number): void {
    let node = leaf;
    for (let level = DEPTH; level >= 0; level -= 1) {
      const at = (LEVEL_START_INDEXES[level]! + node) * DIGEST_WORDS;
      // Uint32Array wraps around on overflow and underflow, so the sums are modulo 2^32.
      this.#sums[at] = this.#sums[at]! + first;
      this.#sums[at + 1] = this.#sums[at + 1]! + other;
      node = Math.floor(node / FAN_OUT);
    }
  }
}

/** Validates the level and node indexes in a peer's request. */
export function areValidTreeNodes(level: number, nodes: readonly number[]): boolean {
  if (!Number.isInteger(level) || level < 0 || level >= DEPTH) return false;
  return nodes.every((node) => Number.isInteger(node) && node >= 0 && node < FAN_OUT ** level);
}

/** Returns a 32-bit hash of the key, whose upper 16 bits select its leaf. */
export function leafHashOf(key: string): number {
  return hashText(key, LEAF_SEED);
}

export function leafOfHash(place: number): number {
  return place >>> LEAF_SHIFT;
}

/** Returns the key's name in the on-disk leaf index, which lists a leaf's keys without a full scan. */
export function leafIndexName(key: string): string {
  const hash = leafHashOf(key);
  return hex(hash >>> 16) + hex(hash & 0xffff) + key;
}

export function keyOfLeafIndexName(name: string): string {
  return name.slice(8);
}

/** Returns the prefix of a leaf's entries in the leaf index. */
export function leafPrefix(leaf: number): string {
  return hex(leaf);
}

const keyHashes = new Int32Array(DIGEST_WORDS);
const contribution = new Int32Array(DIGEST_WORDS);

/** Sets `keyHashes`, and returns the key's leaf. */
function hashKey(key: string): number {
  keyHashes[0] = LEAF_SEED;
  keyHashes[1] = SECOND_SEED;
  hashTextTwice(key, keyHashes);
  return leafOfHash(keyHashes[0]);
}

/**
 * Sets `contribution` to what the last hashed key adds to a digest under this ballot. The ballot's random process id
 * makes its node id redundant.
 */
function hashBallot(ballot: Ballot): void {
  if (isNoBallot(ballot)) return void (contribution[0] = contribution[1] = 0);
  const { time, sub, incarnation } = ballot;
  for (let word = 0; word < DIGEST_WORDS; word += 1)
    contribution[word] = mixWord(mixWord(mixWord(keyHashes[word]!, time | 0), Math.floor(time / UINT32_RANGE)), sub);
  hashTextTwice(incarnation, contribution);
}

/** Mixes one word into the hash with MurmurHash3's finalizer. */
function mixWord(hash: number, word: number): number {
  let h = hash ^ Math.imul(word, 0x9e3779b1);
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return ((h ^ (h >>> 16)) + 0x9e3779b9) | 0;
}

const HEX_BYTES = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

/** Formats 16 bits as four hexadecimal digits. A table is several times faster than `toString(16)`. */
function hex(value: number): string {
  return HEX_BYTES[value >>> 8]! + HEX_BYTES[value & 0xff]!;
}
