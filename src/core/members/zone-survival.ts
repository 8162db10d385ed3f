/** Determines whether a cluster keeps its quorums if a whole zone fails. */
import { majority } from '../level.js';
import type { Membership } from '../placement/ring.js';
import { shareOfHashes } from '../placement/hash-ranges.js';
import { toHashRanges } from '../placement/placement-table.js';
import { nodesIn, zoneNames } from '../placement/zones.js';

/** A zone, and the effect of losing it in addition to the nodes that are already unavailable. */
export interface ZoneStatus {
  readonly zone: string;
  readonly nodes: readonly string[];
  /** Whether every key would keep a majority of its replicas, and the cluster a majority of its nodes. */
  readonly survivesLoss: boolean;
  /** The fraction of keys that would have no majority, from 0 to 1. */
  readonly keysWithoutMajority: number;
}

/** Returns the status of each zone, or an empty list for a cluster without zones. */
export function zoneStatuses({ nodes, zones, placement }: Membership, available: readonly string[]): ZoneStatus[] {
  if (zones === undefined || placement === undefined) return [];
  const ranges = toHashRanges(placement, nodes);
  return zoneNames(zones).map((zone) => {
    const survivors = available.filter((node) => zones[node] !== zone);
    const lacksMajority = (replicas: readonly string[]): boolean =>
      replicas.filter((node) => survivors.includes(node)).length < majority(replicas.length);
    const keysWithoutMajority = shareOfHashes(ranges, lacksMajority);
    const survivesLoss = keysWithoutMajority === 0 && !lacksMajority(nodes);
    return { zone, nodes: nodesIn(zone, nodes, zones), survivesLoss, keysWithoutMajority };
  });
}
