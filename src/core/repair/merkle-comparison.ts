/**
 * The anti-entropy state machine: walks two replicas' Merkle trees to find the leaves that differ. Equal replicas need
 * one exchange. Trees may change during the walk, which is harmless because differing leaves are then compared key by
 * key.
 */
import { compareBallots, isNoBallot, NO_BALLOT, type Ballot, type Micros } from '../register/ballot.js';
import type { Arc } from '../placement/ring.js';
import type { MerkleForest, MerkleRequest } from './merkle-forest.js';
import { DEPTH, DIGEST_WORDS, FAN_OUT, LEAF_COUNT } from './merkle-tree.js';

export type MerkleStep =
  | { readonly do: 'ask'; readonly request: MerkleRequest }
  /** List the keys of these leaves at both replicas and compare them ({@link compareLeaf}), then call `onListed`. */
  | { readonly do: 'list'; readonly group: string; readonly leaves: readonly number[] }
  | { readonly do: 'finish' }
  /** The peer's reply does not match the request. */
  | { readonly do: 'fail'; readonly reason: string };

export interface KeyBallot {
  readonly key: string;
  readonly accepted: Ballot;
}

export interface LeafDifference {
  /** Keys that are newer locally and must be sent to the peer. */
  readonly push: readonly KeyBallot[];
  /** Keys that are newer on the peer and must be fetched. */
  readonly pull: readonly KeyBallot[];
}

export interface MerkleComparisonOptions {
  /** Inner tree nodes per request (default 64). Each adds 128 bytes to the reply. */
  readonly nodesPerAsk?: number;
  /** Leaves in the first list request (default 64). */
  readonly leavesPerList?: number;
  /** The target number of keys per list request, used to size the requests after the first. */
  readonly keysPerList?: number;
  /** Maximum leaves per list request. Defaults to `leavesPerList`. */
  readonly leavesPerListMax?: number;
}

interface TreeNodeBatch {
  readonly group: string;
  /** 0 for the root, DEPTH for leaves. */
  readonly level: number;
  readonly nodes: readonly number[];
}

export class MerkleComparison {
  readonly #forest: MerkleForest;
  readonly #groups: readonly string[];
  readonly #nodesPerRequest: number;
  readonly #keysPerList: number;
  readonly #leavesPerListMax: number;
  #leavesPerList: number;
  /** A stack of differing tree nodes still to visit. Depth-first order keeps it small. */
  readonly #batchesToVisit: TreeNodeBatch[] = [];
  #pendingRequest: MerkleRequest | undefined;
  #leavesBeingListed = 0;
  #leavesDone = 0;

  /**
   * @param isSelected - selects the hash ring ranges (arcs) to compare; both replicas must have Merkle trees for them
   */
  constructor(forest: MerkleForest, isSelected: (arc: Arc) => boolean, options: MerkleComparisonOptions = {}) {
    this.#forest = forest;
    this.#groups = forest.groupsOf(isSelected);
    this.#nodesPerRequest = options.nodesPerAsk ?? 64;
    this.#leavesPerList = options.leavesPerList ?? 64;
    this.#leavesPerListMax = options.leavesPerListMax ?? this.#leavesPerList;
    this.#keysPerList = options.keysPerList ?? Infinity;
  }

  /** The fraction of the key space compared so far, from 0 to 1. */
  get progress(): number {
    return this.#groups.length === 0 ? 1 : this.#leavesDone / (this.#groups.length * LEAF_COUNT);
  }

  begin(): MerkleStep {
    if (this.#groups.length === 0) return { do: 'finish' };
    return this.#ask({ kind: 'roots', groups: this.#groups });
  }

  /** Handles the peer's reply to the last `ask` step. */
  onDigests(theirs: Uint32Array): MerkleStep {
    const asked = this.#pendingRequest;
    this.#pendingRequest = undefined;
    if (asked === undefined) return { do: 'fail', reason: 'the peer sent Merkle tree digests that were not requested' };
    const ours = this.#forest.answer(asked);
    if (ours?.length !== theirs.length)
      return { do: 'fail', reason: `received ${theirs.length} digest words, expected ${ours?.length ?? 0}` };
    const differing = indexesOfDifferences(ours, theirs);
    if (asked.kind === 'roots') this.#onRoots(asked.groups, differing);
    else this.#onChildren(asked.group, asked.level + 1, asked.nodes, differing);
    return this.#next();
  }

  /** Continues after a `list` step. `keys` is the larger of the two replicas' key counts in those leaves. */
  onListed(keys: number): MerkleStep {
    this.#leavesDone += this.#leavesBeingListed;
    this.#leavesPerList = this.#leavesThatFit(keys);
    this.#leavesBeingListed = 0;
    return this.#next();
  }

  #onRoots(groups: readonly string[], differing: readonly number[]): void {
    this.#leavesDone += (groups.length - differing.length) * LEAF_COUNT;
    for (const index of differing) this.#batchesToVisit.push({ group: groups[index]!, level: 0, nodes: [0] });
  }

  #onChildren(group: string, level: number, parents: readonly number[], differing: readonly number[]): void {
    this.#leavesDone += (parents.length * FAN_OUT - differing.length) * FAN_OUT ** (DEPTH - level);
    const nodes = differing.map((index) => parents[Math.floor(index / FAN_OUT)]! * FAN_OUT + (index % FAN_OUT));
    // Split inner tree nodes into request-sized batches. Leaves are split later, because their batch size adapts to the
    // key density.
    const size = level === DEPTH ? Infinity : this.#nodesPerRequest;
    for (let at = 0; at < nodes.length; at += size)
      this.#batchesToVisit.push({ group, level, nodes: nodes.slice(at, at + size) });
  }

  /**
   * Returns how many Merkle leaves to request next, based on the keys per leaf in the last batch. The number at most
   * doubles, because a sparse batch is a poor sample.
   */
  #leavesThatFit(keys: number): number {
    const fitting = Math.floor((this.#leavesBeingListed * this.#keysPerList) / Math.max(keys, 1));
    return Math.max(1, Math.min(fitting, 2 * this.#leavesPerList, this.#leavesPerListMax));
  }

  #next(): MerkleStep {
    const open = this.#batchesToVisit.pop();
    if (open === undefined) return { do: 'finish' };
    const { group, level, nodes } = open;
    if (level < DEPTH) return this.#ask({ kind: 'children', group, level, nodes });
    const leaves = nodes.slice(0, this.#leavesPerList);
    if (leaves.length < nodes.length) this.#batchesToVisit.push({ group, level, nodes: nodes.slice(leaves.length) });
    this.#leavesBeingListed = leaves.length;
    return { do: 'list', group, leaves };
  }

  #ask(request: MerkleRequest): MerkleStep {
    this.#pendingRequest = request;
    return { do: 'ask', request };
  }
}

function indexesOfDifferences(ours: Uint32Array, theirs: Uint32Array): number[] {
  const indexes: number[] = [];
  for (let at = 0; at < ours.length; at += DIGEST_WORDS)
    if (ours[at] !== theirs[at] || ours[at + 1] !== theirs[at + 1]) indexes.push(at / DIGEST_WORDS);
  return indexes;
}

/**
 * Compares two replicas' keys and returns those to push and to pull (docs/protocol.md rule 16).
 *
 * Ballots at or after `youngFrom` are probably in flight and are skipped, unless the local ballot is older. After the
 * repair, every local write older than `youngFrom` has therefore reached the peer or been replaced. Conflict detection
 * relies on this (`settledUntil`).
 */
export function compareLeaf(
  ours: readonly KeyBallot[],
  theirs: readonly KeyBallot[],
  youngFrom: Micros,
): LeafDifference {
  const push: KeyBallot[] = [];
  const pull: KeyBallot[] = [];
  const other = new Map(theirs.map(({ key, accepted }) => [key, accepted]));
  const record = (key: string, mine: Ballot, their: Ballot): void => {
    const order = compareBallots(mine, their);
    if (order === 0) return;
    const mineIsOld = !isNoBallot(mine) && mine.time < youngFrom;
    if (!mineIsOld && Math.max(mine.time, their.time) >= youngFrom) return;
    if (order > 0) push.push({ key, accepted: mine });
    else pull.push({ key, accepted: their });
  };
  for (const { key, accepted } of ours) {
    record(key, accepted, other.get(key) ?? NO_BALLOT);
    other.delete(key);
  }
  for (const [key, accepted] of other) record(key, NO_BALLOT, accepted);
  return { push, pull };
}
