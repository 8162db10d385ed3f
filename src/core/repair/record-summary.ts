/**
 * The record summary is everything that a node would otherwise read all its records to learn at startup. A delta holds
 * the changes of one commit. A snapshot is the delta from an empty store, so both have this format:
 *
 *   layout hash | key count | record count | foreign flag | ahead keys added or removed | leaf sums to add, per tree
 */
import { hashText } from '../util/hash.js';
import { ENTRY_HEAD_BYTES } from '../log/entry.js';
import { PayloadReader, PayloadWriter } from '../log/payload.js';
import type { Ring } from '../placement/ring.js';
import type { MerkleForest } from './merkle-forest.js';
import { LEAF_SUM_WORDS, type LeafSums, type MerkleTree } from './merkle-tree.js';

/** Part of the layout hash. Raise it when the format or the trees' hashes change, so that nodes rebuild. */
const FORMAT = 1;

/** The delta of a commit whose changes were not all recorded. Recovery rejects it. */
export const UNKNOWN_DELTA = new Uint8Array(0);

export interface SummaryCounts {
  /** Application keys that have a value. */
  readonly keys: number;
  /** The approximate number of records. */
  readonly records: number;
  /** Whether the store may hold keys that this node no longer replicates. */
  readonly hasForeign: boolean;
}

interface RestoredSummary extends SummaryCounts {
  readonly ahead: ReadonlySet<string>;
}

/** Encodes and restores the summary of a forest for one ring layout. */
export class SummaryCodec {
  readonly #trees: readonly MerkleTree[];
  readonly #layoutHash: readonly number[];
  readonly #writer = new PayloadWriter();

  constructor(forest: MerkleForest, ring: Ring) {
    const groups = forest.groupsOf(() => true);
    const layout = JSON.stringify([FORMAT, groups, ring.signature(({ group }) => group)]);
    this.#trees = groups.map((group) => forest.tree(group)!);
    this.#layoutHash = [hashText(layout, 1), hashText(layout, 2)];
  }

  hasLayoutOf(other: SummaryCodec): boolean {
    return this.#layoutHash.every((word, at) => word === other.#layoutHash[at]);
  }

  snapshot(counts: SummaryCounts, ahead: readonly string[]): Uint8Array {
    return this.#encode(
      counts,
      ahead.map((key) => [key, true]),
      (tree) => tree.leafSums(),
    );
  }

  /** @param ahead - The keys that joined (true) or left (false) the ahead list, in order. */
  delta(
    counts: SummaryCounts,
    ahead: readonly (readonly [string, boolean])[],
    sums: ReadonlyMap<MerkleTree, LeafSums>,
  ): Uint8Array {
    return this.#encode(counts, ahead, (tree) => sums.get(tree));
  }

  /** Adds a snapshot and its deltas to the empty forest. Does nothing unless all of them were made for this layout. */
  restore(parts: readonly Uint8Array[]): RestoredSummary | undefined {
    const readers = parts.map((part) => new PayloadReader(part));
    if (!readers.every((from) => from.hasMore && this.#layoutHash.every((word) => from.count() === word)))
      return undefined;
    const ahead = new Set<string>();
    let counts: SummaryCounts | undefined;
    for (const from of readers) {
      counts = { keys: from.count(), records: from.count(), hasForeign: from.count() === 1 };
      for (let left = from.count(); left > 0; left -= 1) {
        if (from.count() === 1) ahead.add(from.text());
        else ahead.delete(from.text());
      }
      while (from.hasMore) {
        const tree = this.#trees[from.count()]!;
        for (let left = from.count(); left > 0; left -= 1) tree.addToLeaf(from.count(), from.count(), from.count());
      }
    }
    return counts && { ...counts, ahead };
  }

  #encode(
    { keys, records, hasForeign }: SummaryCounts,
    ahead: readonly (readonly [string, boolean])[],
    sumsOf: (tree: MerkleTree) => LeafSums | undefined,
  ): Uint8Array {
    const to = this.#writer;
    to.begin();
    for (const word of [...this.#layoutHash, keys, records, Number(hasForeign), ahead.length]) to.count(word);
    for (const [key, isAhead] of ahead) {
      to.count(Number(isAhead));
      to.text(key);
    }
    this.#trees.forEach((tree, index) => {
      const sums = sumsOf(tree);
      if (sums === undefined) return;
      to.count(index);
      to.count(sums.length / LEAF_SUM_WORDS);
      for (const word of sums) to.count(word >>> 0);
    });
    return to.end().slice(ENTRY_HEAD_BYTES);
  }
}
