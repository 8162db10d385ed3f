/** Plans the placement of a cluster with zones, one rebalance step at a time (docs/protocol.md rule 23). */
import type { Membership } from '../placement/ring.js';
import { adjustPlacement, repairPlacement } from '../placement/adjust-placement.js';
import { copysets, copysetsWithFewMoves } from '../placement/copysets.js';
import { mergedEnds, replicasAt, type HashRanges } from '../placement/hash-ranges.js';
import { toHashRanges, toPlacementTable, type PlacementTable } from '../placement/placement-table.js';
import { quotasOf, type ZonedNodes } from '../placement/quotas.js';
import { virtualNodeRanges } from '../placement/virtual-nodes.js';
import { nodesIn, sameZones, zonesFor } from '../placement/zones.js';

/** Returns the membership of a new cluster, with a placement table if it has zones. */
export function withInitialPlacement({ nodes, replicas, zones: given }: Membership): Membership {
  if (given === undefined) return { nodes, replicas };
  const members = { nodes, replicas, zones: zonesFor(nodes, given) };
  return { ...members, placement: toPlacementTable(copysets(quotasOf(members)), nodes) };
}

/**
 * Plans a placement for `to`, and returns the membership after the first step towards it. `to` may differ from `from`
 * by one node, by one replica, or in its zones.
 *
 * @param lost - nodes that cannot vote
 */
export function firstPlacementStep(
  from: Membership,
  { nodes, replicas, zones }: Membership,
  lost: readonly string[] = [],
): Membership {
  if (zones === undefined) return { nodes, replicas };
  const to = { nodes, replicas, zones: zonesFor(nodes, zones) };
  const quotas = quotasOf(to);
  const planned =
    from.targetPlacement === undefined ? currentRanges(from) : toHashRanges(from.targetPlacement, from.nodes);
  const staying = nodes.filter((node) => from.nodes.includes(node));
  // Balancing would also move live replicas of keys that have a lost one, and leave those keys without a majority.
  const adjust =
    staying.length < from.nodes.length && staying.some((node) => lost.includes(node))
      ? repairPlacement
      : adjustPlacement;
  const adjusted = sameZones(staying, from.zones, zones) ? adjust(planned, quotas) : undefined;
  return stepTowards(from, to, toPlacementTable(adjusted ?? copysetsWithFewMoves(currentRanges(from), quotas), nodes));
}

/** Returns the membership after one more step towards the planned placement, or undefined if that is reached. */
export function nextPlacementStep(from: Membership): Membership | undefined {
  const { nodes, replicas, zones, targetPlacement } = from;
  return zones && targetPlacement && stepTowards(from, { nodes, replicas, zones }, targetPlacement);
}

function currentRanges({ nodes, replicas, placement }: Membership): HashRanges {
  return placement === undefined ? virtualNodeRanges(nodes, replicas) : toHashRanges(placement, nodes);
}

function stepTowards(from: Membership, to: ZonedNodes, targetPlacement: PlacementTable): Membership {
  const [current, target] = [currentRanges(from), toHashRanges(targetPlacement, to.nodes)];
  const ends = mergedEnds(current.ends, target.ends);
  const replicas = Array.from(ends, (end) => changeOneReplica(replicasAt(current, end), replicasAt(target, end), to));
  const placement = toPlacementTable({ ends, replicas }, to.nodes);
  const isReached = ends.every((end, index) => replicasAt(target, end).every((id) => replicas[index]!.includes(id)));
  return isReached ? { ...to, placement } : { ...to, placement, targetPlacement };
}

/** Adds, drops or replaces one replica. A node that leaves the cluster goes first; otherwise zone spread decides. */
function changeOneReplica(current: readonly string[], target: readonly string[], to: ZonedNodes): readonly string[] {
  const departed = current.filter((node) => !to.nodes.includes(node));
  const outgoing = departed.length > 0 ? departed : current.filter((node) => !target.includes(node));
  const incoming = target.filter((node) => !current.includes(node));
  const kept = target.length > current.length ? [current] : outgoing.map((out) => current.filter((id) => id !== out));
  const choices = target.length < current.length ? kept : kept.flatMap((set) => incoming.map((id) => [...set, id]));
  const sameZonePairs = (set: readonly string[]): number =>
    set.reduce((sum, node) => sum + nodesIn(to.zones[node], set, to.zones).length, 0);
  return choices.sort((a, b) => sameZonePairs(a) - sameZonePairs(b))[0] ?? current;
}
