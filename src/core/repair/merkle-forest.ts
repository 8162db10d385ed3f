/**
 * A node's Merkle trees for anti-entropy: one per replica set that it belongs to, joins or leaves, so that two nodes
 * compare only the keys that they share.
 *
 * The trees are in memory. Unless they can be restored (record-summary.ts), they are built by a scan that runs
 * alongside writes. Each key is added once, by the scan or by a write, whichever comes first.
 */
import { NO_BALLOT, type Ballot } from '../register/ballot.js';
import { groupAfterRebalance, isArcStoredOn, type Arc } from '../placement/ring.js';
import { compareKeys } from '../scan/key-range.js';
import { areValidTreeNodes, DIGEST_WORDS, MerkleTree, type LeafSums } from './merkle-tree.js';

export type MerkleRequest =
  | { readonly kind: 'roots'; readonly groups: readonly string[] }
  | {
      readonly kind: 'children';
      readonly group: string;
      readonly level: number;
      readonly nodes: readonly number[];
    };

export class MerkleForest {
  #trees = new Map<string, { readonly tree: MerkleTree; readonly arc: Arc }>();
  /**
   * Caches the Merkle tree of each hash ring range (arc), keyed by object identity. Null if this node does not store
   * the range.
   */
  readonly #treeByArc = new Map<Arc, MerkleTree | null>();
  /** The last key of the startup scan so far; null once the scan is complete. */
  #lastScannedKey: string | null = '';
  /** Keys that a write added to the Merkle trees before the startup scan reached them. The scan skips these. */
  readonly #keysWrittenBeforeScan = new Set<string>();
  #changes = new Map<MerkleTree, LeafSums>();

  constructor(private readonly self: string) {}

  /** Whether the startup scan is complete. Digests must not be compared before then. */
  get isComplete(): boolean {
    return this.#lastScannedKey === null;
  }

  /** Creates a Merkle tree for each hash ring range (arc) that this node stores, reusing existing trees. */
  setArcs(arcs: readonly Arc[]): void {
    const before = this.#trees;
    this.#trees = new Map();
    this.#treeByArc.clear();
    for (const arc of arcs) {
      const known = before.get(arc.group);
      if (known !== undefined && isArcStoredOn(arc, this.self)) this.#trees.set(arc.group, { tree: known.tree, arc });
      this.#treeOf(arc);
    }
  }

  /** Whether each of these arcs that this node stores has a tree, now or after {@link merge}. */
  covers(arcs: readonly Arc[]): boolean {
    const groups = new Set([...this.#trees.values()].flatMap(({ arc }) => [arc.group, groupAfterRebalance(arc)]));
    return arcs.every((arc) => !isArcStoredOn(arc, this.self) || groups.has(arc.group));
  }

  /**
   * Merges the trees of arcs that have the same replicas after a rebalance step. Returns false and changes nothing if
   * `arcs` is not the expected result of that step.
   */
  merge(arcs: readonly Arc[]): boolean {
    const expected = new Set(Array.from(this.#treeByArc.keys(), groupAfterRebalance));
    const groups = new Set(arcs.map(({ group }) => group));
    if (groups.size !== expected.size || [...groups].some((group) => !expected.has(group))) return false;
    const before = [...this.#trees.values()];
    this.#trees = new Map();
    this.#treeByArc.clear();
    for (const arc of arcs) this.#treeOf(arc);
    for (const { tree, arc } of before) this.tree(groupAfterRebalance(arc))?.merge(tree);
    return true;
  }

  /**
   * Updates the key's Merkle tree. Call synchronously whenever its accepted ballot changes. NO_BALLOT means no record.
   */
  wrote(key: string, arc: Arc, before: Ballot, after: Ballot): void {
    const tree = this.#treeOf(arc);
    if (tree === null) return;
    const isEarly =
      this.#lastScannedKey !== null &&
      compareKeys(key, this.#lastScannedKey) > 0 &&
      !this.#keysWrittenBeforeScan.has(key);
    if (isEarly) this.#keysWrittenBeforeScan.add(key);
    if (!this.#changes.has(tree)) this.#changes.set(tree, []);
    tree.update(key, isEarly ? NO_BALLOT : before, after, this.#changes.get(tree));
  }

  /** Returns the changes that writes have made since the last call. */
  takeChanges(): ReadonlyMap<MerkleTree, LeafSums> {
    const changes = this.#changes;
    this.#changes = new Map();
    return changes;
  }

  /** Adds a key from the startup scan, with its latest ballot. Keys must arrive in store order. */
  scanned(key: string, arc: Arc, accepted: Ballot): void {
    this.#lastScannedKey = key;
    if (!this.#keysWrittenBeforeScan.delete(key)) this.#treeOf(arc)?.update(key, NO_BALLOT, accepted);
  }

  scanEnded(): void {
    this.#lastScannedKey = null;
    this.#keysWrittenBeforeScan.clear();
  }

  /** Returns the sorted names of the replica sets whose hash ring range matches the predicate. */
  groupsOf(isSelected: (arc: Arc) => boolean): string[] {
    return Array.from(this.#trees)
      .filter(([, { arc }]) => isSelected(arc))
      .map(([group]) => group)
      .sort();
  }

  tree(group: string): MerkleTree | undefined {
    return this.#trees.get(group)?.tree;
  }

  /** Returns the digests that a peer requested, or undefined if the trees are incomplete or the memberships differ. */
  answer(request: MerkleRequest): Uint32Array | undefined {
    if (!this.isComplete) return undefined;
    if (request.kind === 'roots') {
      const trees = request.groups.map((group) => this.tree(group));
      if (trees.includes(undefined)) return undefined;
      const digests = new Uint32Array(trees.length * DIGEST_WORDS);
      trees.forEach((tree, index) => digests.set(tree!.root(), index * DIGEST_WORDS));
      return digests;
    }
    return areValidTreeNodes(request.level, request.nodes)
      ? this.tree(request.group)?.children(request.level, request.nodes)
      : undefined;
  }

  #treeOf(arc: Arc): MerkleTree | null {
    const known = this.#treeByArc.get(arc);
    if (known !== undefined) return known;
    const tree = isArcStoredOn(arc, this.self) ? (this.tree(arc.group) ?? new MerkleTree()) : null;
    if (tree !== null) this.#trees.set(arc.group, { tree, arc });
    this.#treeByArc.set(arc, tree);
    return tree;
  }
}
