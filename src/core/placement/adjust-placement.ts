/** Adapts a placement to a join, a decommission or a new replication factor, moving as few buckets as it can. */
import type { HashRanges } from './hash-ranges.js';
import type { Quotas } from './quotas.js';
import { BucketGroups, type BucketGroup } from './bucket-groups.js';
import { nodesIn } from './zones.js';

/** How far a node's load may be from its quota. Correcting less would only create small replica sets. */
const QUOTA_TOLERANCE = 0.05;
/** The limit on the number of replica sets, as a multiple of the node count. */
const SETS_PER_NODE_MAX = 3;

/** Gives `count` buckets of a group to another replica set. */
interface Transfer {
  readonly group: BucketGroup;
  readonly nodes: readonly string[];
  readonly count: number;
}

/** Returns undefined if the result would be unbalanced or have too many replica sets. */
export function adjustPlacement(current: HashRanges, quotas: Quotas): HashRanges | undefined {
  const groups = BucketGroups.of(current);
  const adjuster = new PlacementAdjuster(groups, quotas);
  adjuster.repair();
  const isUsable = adjuster.balance() && groups.all.length <= SETS_PER_NODE_MAX * quotas.buckets.size;
  return isUsable ? groups.toRanges() : undefined;
}

/** Changes only the replica sets that have become invalid, even if the result is unbalanced. */
export function repairPlacement(current: HashRanges, quotas: Quotas): HashRanges {
  const groups = BucketGroups.of(current);
  new PlacementAdjuster(groups, quotas).repair();
  return groups.toRanges();
}

class PlacementAdjuster {
  readonly #members: readonly string[];

  constructor(
    private readonly groups: BucketGroups,
    private readonly quotas: Quotas,
  ) {
    this.#members = [...quotas.buckets.keys()];
  }

  /** Gives every bucket the right number of replicas, all of them members and spread over the zones. */
  repair(): void {
    for (let group = this.#invalidGroup(); group !== undefined; group = this.#invalidGroup()) {
      const transfers = this.#repairsOf(group).sort((a, b) => b.count - a.count);
      // If no repair fits the quotas, exceed them. Balancing corrects that.
      this.#apply(this.#pickBestTransfer(transfers) ?? { ...transfers[0]!, count: group.buckets.length });
    }
  }

  /** Moves buckets from nodes above their quota to nodes below it. Returns whether all end within the tolerance. */
  balance(): boolean {
    const errorOf = (node: string): number => Math.abs(this.#surplusOf(node)) / this.quotas.buckets.get(node)!;
    for (;;) {
      const worst = this.#members.reduce((a, b) => (errorOf(b) > errorOf(a) ? b : a));
      if (errorOf(worst) <= QUOTA_TOLERANCE) return true;
      const transfers = this.#correctionOf(worst);
      if (transfers === undefined) return false;
      for (const transfer of transfers) this.#apply(transfer);
    }
  }

  #invalidGroup(): BucketGroup | undefined {
    return this.groups.all.find(
      ({ nodes }) => nodes.length !== this.quotas.replicas || this.#misplacedReplicas(nodes).length > 0,
    );
  }

  /** Returns the ways to bring an invalid replica set one node closer to a valid one. */
  #repairsOf(group: BucketGroup): Transfer[] {
    const { nodes } = group;
    const misplaced = this.#misplacedReplicas(nodes);
    if (misplaced.length === 0 && nodes.length < this.quotas.replicas)
      return this.#members
        .filter((node) => this.#canJoinReplicaSet(node, nodes))
        .map((node) => this.#planTransfer(group, null, node));
    return (misplaced.length > 0 ? misplaced : nodes).map((node) => this.#planTransfer(group, node, null));
  }

  /**
   * Returns transfers between `node` and a node whose load is off in the other direction. If the zones allow no direct
   * transfer, a third node takes buckets of one group and gives up as many of another.
   */
  #correctionOf(node: string): Transfer[] | undefined {
    const opposites = this.#members.filter((other) => this.#surplusOf(other) * this.#surplusOf(node) < 0);
    const pairs = opposites
      .sort((a, b) => Math.abs(this.#surplusOf(b)) - Math.abs(this.#surplusOf(a)))
      .map((other): [string, string] => (this.#surplusOf(node) > 0 ? [node, other] : [other, node]));
    const direct = this.#pickBestTransfer(pairs.flatMap(([from, to]) => this.#planSwaps(from, to)));
    if (direct !== undefined) return [direct];
    for (const [from, to] of pairs) {
      const relays = this.#members
        .map((via) => this.#planIndirectTransfer(from, via, to))
        .filter((relay) => relay !== undefined);
      if (relays.length > 0) return relays.sort(([a], [b]) => b.count - a.count)[0];
    }
    return undefined;
  }

  #planIndirectTransfer(from: string, via: string, to: string): [Transfer, Transfer] | undefined {
    const largest = (swaps: Transfer[]): Transfer | undefined =>
      swaps.sort((a, b) => b.group.buckets.length - a.group.buckets.length)[0];
    const [first, second] = [largest(this.#planSwaps(from, via)), largest(this.#planSwaps(via, to))];
    if (first === undefined || second === undefined) return undefined;
    const count = Math.min(
      first.group.buckets.length,
      second.group.buckets.length,
      this.#surplusOf(from),
      -this.#surplusOf(to),
    );
    return [
      { ...first, count },
      { ...second, count },
    ];
  }

  /** Returns a transfer for each replica set in which `incoming` can replace `outgoing`. */
  #planSwaps(outgoing: string, incoming: string): Transfer[] {
    return this.groups.all
      .filter(({ nodes }) => nodes.includes(outgoing) && this.#canJoinReplicaSet(incoming, without(nodes, outgoing)))
      .map((group) => this.#planTransfer(group, outgoing, incoming));
  }

  /** Returns the largest transfer that takes neither node past its quota. Its count may be zero or negative. */
  #planTransfer(group: BucketGroup, outgoing: string | null, incoming: string | null): Transfer {
    const surplus = outgoing === null ? Infinity : this.#surplusOf(outgoing);
    const room = incoming === null ? Infinity : -this.#surplusOf(incoming);
    const nodes = [...without(group.nodes, outgoing), ...(incoming === null ? [] : [incoming])];
    return { group, nodes, count: Math.min(group.buckets.length, surplus, room) };
  }

  /** Prefers the transfer that leaves the fewest replica sets, then the largest. */
  #pickBestTransfer(transfers: readonly Transfer[]): Transfer | undefined {
    const newSetsOf = ({ group, nodes, count }: Transfer): number =>
      Number(!this.groups.has(nodes)) - Number(count === group.buckets.length);
    return transfers
      .filter(({ count }) => count > 0)
      .map((transfer) => ({ ...transfer, newSets: newSetsOf(transfer) }))
      .sort((a, b) => a.newSets - b.newSets || b.count - a.count)[0];
  }

  #apply({ group, nodes, count }: Transfer): void {
    this.groups.add(nodes, this.groups.take(group, count));
  }

  /** Returns the replicas that have left the cluster, or whose zone has too many replicas of this set. */
  #misplacedReplicas(nodes: readonly string[]): string[] {
    return nodes.filter(
      (node) => !this.quotas.buckets.has(node) || !this.#canJoinReplicaSet(node, without(nodes, node)),
    );
  }

  #canJoinReplicaSet(node: string, others: readonly string[]): boolean {
    const { zones, perZone } = this.quotas;
    return !others.includes(node) && nodesIn(zones[node], others, zones).length < perZone;
  }

  #surplusOf(node: string): number {
    return this.groups.loadOf(node) - (this.quotas.buckets.get(node) ?? 0);
  }
}

function without(nodes: readonly string[], node: string | null): string[] {
  return nodes.filter((other) => other !== node);
}
