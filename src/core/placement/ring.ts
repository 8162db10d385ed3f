/**
 * Maps each key to an ordered list of replicas, by consistent hashing or, with zones, by a placement table. During a
 * rebalance (docs/protocol.md rule 18) the ring holds both the old and the new placement, and determines who votes.
 */
import { RESERVED_PREFIX } from '../idempotency/idempotency-record.js';
import { VIRTUAL_NODES } from '../defaults.js';
import { hashText } from '../util/hash.js';
import { majority } from '../level.js';
import { mergedEnds, rangeIndexOf, replicasAt, shareOfHashes, type HashRanges } from './hash-ranges.js';
import { toHashRanges, withRotatingPrimaries, type PlacementTable } from './placement-table.js';
import { virtualNodeRanges } from './virtual-nodes.js';
import type { Zones } from './zones.js';

export interface Membership {
  readonly nodes: readonly string[];
  /** The replication factor. */
  readonly replicas: number;
  /** The zone of every node. Absent in a cluster without zones. */
  readonly zones?: Zones | undefined;
  /** The replicas of each hash range. Absent without zones, and in a requested membership that is not planned yet. */
  readonly placement?: PlacementTable | undefined;
  /** The planned placement, if reaching it takes further rebalance steps. */
  readonly targetPlacement?: PlacementTable | undefined;
}

/**
 * The reserved key that stores the membership configuration. Every member replicates it. Majorities before and after a
 * single join or decommission always overlap, so this key needs no rebalancing and never waits for other keys.
 */
export const MEMBERSHIP_KEY = `${RESERVED_PREFIX}seats`;

/** Separates the old and new replica sets in a group name. Node ids cannot contain it. */
const REPLICA_SET_SEPARATOR = '>';

/** A rebalance step in progress. */
export interface RebalanceStep {
  readonly to: Membership;
  /** False during the bulk copy. True once the outgoing replicas have stopped voting. */
  readonly isSettling: boolean;
}

interface RingOptions extends Membership {
  readonly virtualNodes?: number;
  readonly move?: RebalanceStep | null | undefined;
  /** Nodes whose data was declared lost. They do not vote until they have recovered from the survivors. */
  readonly lost?: readonly string[];
}

/** The part of the ring whose keys share the same replicas, both before and after the current rebalance step. */
export interface Arc {
  /** The voters in ring order. A leaving or lost replica appears under a placeholder name that matches no node. */
  readonly replicas: readonly string[];
  /** Future replicas, which receive data but do not vote yet. */
  readonly learners: readonly string[];
  /** The name of the replica set, independent of order. */
  readonly group: string;
}

export class Ring {
  readonly #virtualNodes: number;
  /** Interns replica lists, so that they can be compared by identity even across membership changes. */
  readonly #internedReplicaLists = new Map<string, readonly string[]>();
  /** The owner of each virtual node, which orders the fallback nodes. */
  #owners!: HashRanges;
  #replicas = 0;
  #zones: Zones | undefined;
  #rangeEnds!: Uint32Array;
  /** `#arcs[i]` covers the hashes up to `#rangeEnds[i]`. */
  #arcs!: readonly Arc[];
  #membershipArc!: Arc;
  #distinctArcs!: readonly Arc[];
  #replicaSets!: readonly (readonly string[])[];
  #nodes!: readonly string[];
  #members!: readonly string[];
  #rebalanceStep: RebalanceStep | undefined;
  #lostNodes: readonly string[] = [];
  /** Increases whenever the ring is rebuilt. */
  version = 0;

  constructor(options: RingOptions) {
    this.#virtualNodes = options.virtualNodes ?? VIRTUAL_NODES;
    this.setMembership(options);
  }

  /** Rebuilds the ring for a new membership. */
  setMembership({ move, lost = [], ...members }: RingOptions): void {
    const current = this.#rangesOf(members);
    const next = move == null ? current : this.#rangesOf(move.to);
    const isSettling = move?.isSettling === true;
    this.#rebalanceStep = move ?? undefined;
    this.#lostNodes = lost;
    this.version += 1;
    this.#owners = virtualNodeRanges(members.nodes, 1, this.#virtualNodes);
    this.#zones = members.zones;
    this.#rangeEnds = move == null ? current.ends : mergedEnds(current.ends, next.ends);
    const arcs = new Map<string, Arc>();
    this.#arcs = Array.from(this.#rangeEnds, (end) => {
      const [before, after] = [replicasAt(current, end), replicasAt(next, end)];
      const name = `${before.join(' ')}>${after.join(' ')}`;
      const arc = arcs.get(name) ?? this.#arcOf(before, after, isSettling);
      arcs.set(name, arc);
      return arc;
    });
    this.#membershipArc = {
      ...this.#arcOf(sortedUniqueNodes(members.nodes), sortedUniqueNodes(members.nodes), false),
      group: 'seats',
    };
    this.#distinctArcs = [...arcs.values(), this.#membershipArc];
    this.#replicaSets = [...new Set([this.#membershipArc, ...arcs.values()].map(({ replicas }) => replicas))];
    this.#nodes = sortedUniqueNodes(members.nodes);
    this.#replicas = Math.min(members.replicas, this.#nodes.length);
    this.#members = sortedUniqueNodes([...members.nodes, ...(move?.to.nodes ?? [])]);
  }

  /** Whether a rebalance step is in progress. */
  get isMoving(): boolean {
    return this.#rebalanceStep !== undefined;
  }

  /** Whether the rebalance is in its bulk copy phase, during which the voters are unchanged. */
  get isCopying(): boolean {
    return this.#rebalanceStep?.isSettling === false;
  }

  /** The nodes that currently store keys. */
  get nodes(): readonly string[] {
    return this.#nodes;
  }

  /** The current nodes, except those whose data was declared lost. */
  get survivingNodes(): readonly string[] {
    return this.#nodes.filter((node) => !this.#lostNodes.includes(node));
  }

  /** The current nodes plus any joining node. */
  get members(): readonly string[] {
    return this.#members;
  }

  /** The replication factor, capped at the node count. */
  get replicas(): number {
    return this.#replicas;
  }

  /** The zones of the current nodes. Undefined in a cluster without zones. */
  get zones(): Zones | undefined {
    return this.#zones;
  }

  /** Returns false for unknown nodes and for the placeholders of leaving or lost replicas. */
  isMember(replica: string): boolean {
    return this.#members.includes(replica);
  }

  othersThan(node: string): string[] {
    return this.#members.filter((member) => member !== node);
  }

  arcOf(key: string): Arc {
    if (key === MEMBERSHIP_KEY) return this.#membershipArc;
    return this.#arcs[rangeIndexOf(this.#rangeEnds, hashText(key))]!;
  }

  /** The replicas of a key in ring order; the first is its primary. The same array for every key of an arc. */
  replicasOf(key: string): readonly string[] {
    return this.arcOf(key).replicas;
  }

  /** Whether the key's replicas are unchanged since {@link replicasOf} returned `replicas`. */
  isAt(key: string, replicas: readonly string[]): boolean {
    return this.replicasOf(key) === replicas;
  }

  /**
   * Returns up to `count` fallback nodes for hinted handoff: the next reachable nodes on the ring that are not replicas
   * of the key (Dynamo's sloppy quorum, 2007).
   */
  fallbacks(key: string, isReachable: (node: string) => boolean, count: number): string[] {
    const { ends, replicas: owners } = this.#owners;
    const start = rangeIndexOf(ends, hashText(key));
    const { replicas, learners } = this.arcOf(key);
    const found = new Set<string>();
    for (let i = 0; i < owners.length && found.size < count; i += 1) {
      const node = owners[(start + i) % owners.length]![0]!;
      if (!replicas.includes(node) && !learners.includes(node) && isReachable(node)) found.add(node);
    }
    return [...found];
  }

  /** The distinct arcs of the hash ring. An arc is the set of keys that share the same replicas. */
  get arcs(): readonly Arc[] {
    return this.#distinctArcs;
  }

  /** Every distinct list of replicas that occurs on the hash ring. */
  get replicaSets(): readonly (readonly string[])[] {
    return this.#replicaSets;
  }

  /** The distinct replica lists of client keys, which excludes that of the membership configuration. */
  get userReplicaSets(): readonly (readonly string[])[] {
    return [
      ...new Set(this.#distinctArcs.filter((arc) => arc !== this.#membershipArc).map(({ replicas }) => replicas)),
    ];
  }

  /** Whether `among` contains a majority of every replica set in which `node` is a voter or learner. */
  hasMajorities(node: string, among: readonly string[]): boolean {
    return this.arcs
      .filter(
        (arc) =>
          isArcStoredOn(arc, node) && !isLeaving(arc, node) && arc.replicas.some((replica) => this.isMember(replica)),
      )
      .every(
        ({ replicas }) => replicas.filter((replica) => among.includes(replica)).length >= majority(replicas.length),
      );
  }

  /** Returns the fraction of all keys that this node replicates, from 0 to 1. */
  shareOf(node: string): number {
    return this.shareWhere((replicas) => replicas.includes(node));
  }

  /** Returns the fraction of the key space whose replica list matches the predicate. */
  shareWhere(isSelected: (replicas: readonly string[]) => boolean): number {
    return shareOfHashes({ ends: this.#rangeEnds, replicas: this.#arcs.map(({ replicas }) => replicas) }, isSelected);
  }

  primary(key: string): string {
    return this.replicasOf(key)[0]!;
  }

  /** Returns a text that is equal for two rings if and only if `nameOf` gives every key the same name in both. */
  signature(nameOf: (arc: Arc) => string): string {
    const names = this.#arcs.map(nameOf);
    const borders = names.flatMap((name, at) =>
      name === (names[at + 1] ?? names[0]) ? [] : `${name}@${this.#rangeEnds[at]}`,
    );
    return borders.join() || (names[0] ?? '');
  }

  #rangesOf({ nodes, replicas, zones, placement }: Membership): HashRanges {
    if (zones === undefined || placement === undefined) return virtualNodeRanges(nodes, replicas, this.#virtualNodes);
    return withRotatingPrimaries(toHashRanges(placement, nodes), zones);
  }

  #arcOf(before: readonly string[], after: readonly string[], isSettling: boolean): Arc {
    const [from, to] = [groupName(before), groupName(after)];
    const left = replaceLostReplicas(before, this.#lostNodes);
    return {
      replicas: this.#internReplicaList(
        isSettling ? left.map((replica) => (after.includes(replica) ? replica : leavingPlaceholder(replica))) : left,
      ),
      learners: after.filter((replica) => !left.includes(replica)),
      group: from === to ? from : `${from} ${REPLICA_SET_SEPARATOR} ${to}`,
    };
  }

  #internReplicaList(replicas: readonly string[]): readonly string[] {
    const name = replicas.join(' ');
    const list = this.#internedReplicaLists.get(name) ?? replicas;
    this.#internedReplicaLists.set(name, list);
    return list;
  }
}

/** Returns the name of the replica set that will store this hash ring range after the current rebalance step. */
export function groupAfterRebalance({ group }: Arc): string {
  return group.slice(group.lastIndexOf(REPLICA_SET_SEPARATOR) + 1).trimStart();
}

/** Returns a predicate for the hash ring ranges (arcs) that both nodes replicate. */
export function sharedArcFilter(one: string, other: string): (arc: Arc) => boolean {
  return ({ replicas }) => replicas.includes(one) && replicas.includes(other);
}

/** Whether the node stores this hash ring range, as a current, outgoing or incoming replica. */
export function isArcStoredOn(arc: Arc, node: string): boolean {
  return isVoterOrLeaving(arc, node) || arc.learners.includes(node);
}

/**
 * Replaces lost replicas with placeholders (rule 18i). If the survivors are a minority, the list is shortened so that a
 * majority means all survivors, which preserves any write that one of them holds.
 */
function replaceLostReplicas(replicas: readonly string[], lost: readonly string[]): readonly string[] {
  const left = replicas.filter((replica) => !lost.includes(replica));
  const gone = replicas.filter((replica) => lost.includes(replica)).map((replica) => `${replica} (lost)`);
  if (gone.length === 0) return replicas;
  const isOverruled = left.length > 0 && left.length < majority(replicas.length);
  return [...left, ...(isOverruled ? gone.slice(0, Math.max(0, left.length - 2)) : gone)];
}

/** Whether the node is handing this hash ring range over in a rebalance and has stopped voting on its keys. */
export function isLeaving({ replicas }: Arc, node: string): boolean {
  return replicas.includes(leavingPlaceholder(node));
}

/** Whether the node votes on the keys of this hash ring range, or would again if the rebalance step were cancelled. */
export function isVoterOrLeaving(arc: Arc, node: string): boolean {
  return arc.replicas.includes(node) || isLeaving(arc, node);
}

/**
 * Returns the placeholder for an outgoing replica in a voter list. It matches no node id, so the replica cannot vote.
 */
function leavingPlaceholder(replica: string): string {
  return `${replica} (leaving)`;
}

function sortedUniqueNodes(nodes: readonly string[]): readonly string[] {
  return [...new Set(nodes)].sort();
}

function groupName(replicas: readonly string[]): string {
  return replicas.toSorted().join(' ');
}
