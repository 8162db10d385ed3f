/**
 * The Merkle trees of one node: one for each set of home replicas it is in, learns to be in or is leaving, since two
 * replicas have in common only the keys that both keep.
 *
 * Trees live in memory. After a start they are built by one scan of the store while writes go on: each key is
 * entered once, by whichever comes first, the scan or a write.
 */
import { NO_BALLOT, type Ballot } from '../register/ballot.js';
import { groupAfter, keeps, type Arc } from '../ring.js';
import { compareKeys } from '../scan/key-range.js';
import { areNodes, DIGEST_WORDS, MerkleTree } from './merkle-tree.js';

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
  /** An arc is one and the same object for all of its keys (Ring). */
  readonly #byArc = new Map<Arc, MerkleTree | null>();
  /** The scan has passed every key up to here; null: it has ended. */
  #scanned: string | null = '';
  /** Keys above it that are in the trees already, because they were written meanwhile. */
  readonly #early = new Set<string>();

  constructor(private readonly self: string) {}

  /** Whether all keys were read: until then digests say nothing and must not be compared. */
  get isComplete(): boolean {
    return this.#scanned === null;
  }

  /** Gives each arc that this node has a part in a tree; those that there were are kept. */
  plant(arcs: readonly Arc[]): void {
    const before = this.#trees;
    this.#trees = new Map();
    this.#byArc.clear();
    for (const arc of arcs) {
      const known = before.get(arc.group);
      if (known !== undefined && keeps(arc, this.self)) this.#trees.set(arc.group, { tree: known.tree, arc });
      this.#treeOf(arc);
    }
  }

  /**
   * The same once keys have moved: those that have the same home replicas now share a tree. False: these arcs are not where
   * the keys were moving to, and nothing was done.
   */
  merge(arcs: readonly Arc[]): boolean {
    const expected = new Set(Array.from(this.#byArc.keys(), groupAfter));
    const groups = new Set(arcs.map(({ group }) => group));
    if (groups.size !== expected.size || [...groups].some((group) => !expected.has(group))) return false;
    const before = [...this.#trees.values()];
    this.#trees = new Map();
    this.#byArc.clear();
    for (const arc of arcs) this.#treeOf(arc);
    for (const { tree, arc } of before) this.tree(groupAfter(arc))?.merge(tree);
    return true;
  }

  /** Is told of every change of an accepted ballot here, in the turn in which it happens; none: there is no record. */
  wrote(key: string, arc: Arc, before: Ballot, after: Ballot): void {
    const tree = this.#treeOf(arc);
    if (tree === null) return;
    const isEarly = this.#scanned !== null && compareKeys(key, this.#scanned) > 0 && !this.#early.has(key);
    if (isEarly) this.#early.add(key);
    tree.update(key, isEarly ? NO_BALLOT : before, after);
  }

  /** The scan has come to this key, in the order in which stores list keys, and this is its newest record. */
  scanned(key: string, arc: Arc, accepted: Ballot): void {
    this.#scanned = key;
    if (!this.#early.delete(key)) this.#treeOf(arc)?.update(key, NO_BALLOT, accepted);
  }

  scanEnded(): void {
    this.#scanned = null;
    this.#early.clear();
  }

  /** The trees of such arcs, in an order that all nodes know. */
  groupsOf(isMeant: (arc: Arc) => boolean): string[] {
    return Array.from(this.#trees)
      .filter(([, { arc }]) => isMeant(arc))
      .map(([group]) => group)
      .sort();
  }

  tree(group: string): MerkleTree | undefined {
    return this.#trees.get(group)?.tree;
  }

  /** What a peer is told; undefined: not yet, or the members have changed for one of the two. */
  answer(request: MerkleRequest): Uint32Array | undefined {
    if (!this.isComplete) return undefined;
    if (request.kind === 'roots') {
      const trees = request.groups.map((group) => this.tree(group));
      if (trees.includes(undefined)) return undefined;
      const digests = new Uint32Array(trees.length * DIGEST_WORDS);
      trees.forEach((tree, index) => digests.set(tree!.root(), index * DIGEST_WORDS));
      return digests;
    }
    return areNodes(request.level, request.nodes)
      ? this.tree(request.group)?.children(request.level, request.nodes)
      : undefined;
  }

  #treeOf(arc: Arc): MerkleTree | null {
    const known = this.#byArc.get(arc);
    if (known !== undefined) return known;
    const tree = keeps(arc, this.self) ? (this.tree(arc.group) ?? new MerkleTree()) : null;
    if (tree !== null) this.#trees.set(arc.group, { tree, arc });
    this.#byArc.set(arc, tree);
    return tree;
  }
}
