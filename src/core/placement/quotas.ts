/** Computes each node's fair share of the buckets, given that a key's replicas must be spread over the zones. */
import { HASH_BUCKET_COUNT } from './placement-table.js';
import { nodesIn, sortedByZone, zoneNames, type Zones } from './zones.js';

export interface ZonedNodes {
  readonly nodes: readonly string[];
  readonly replicas: number;
  readonly zones: Zones;
}

export interface Quotas {
  readonly zones: Zones;
  /** The replication factor, capped at the node count. */
  readonly replicas: number;
  /** The most replicas of one key in one zone. It is 1 if there are at least as many zones as replicas. */
  readonly perZone: number;
  /** The number of buckets that each node should replicate, ordered by zone and node id. */
  readonly buckets: ReadonlyMap<string, number>;
}

export function quotasOf({ nodes, zones, replicas: wanted }: ZonedNodes): Quotas {
  const replicas = Math.min(wanted, nodes.length);
  const sizes = zoneNames(zones).map((zone) => nodesIn(zone, nodes, zones).length);
  const replicasWith = (limit: number): number => sizes.reduce((sum, size) => sum + Math.min(size, limit), 0);
  let perZone = 1;
  while (replicasWith(perZone) < replicas) perZone += 1;

  // Give the nodes one bucket each in turn, skipping full nodes and full zones.
  const order = sortedByZone(nodes, zones);
  const buckets = new Map(order.map((node) => [node, 0]));
  const zoneCapacity = new Map(zoneNames(zones).map((zone) => [zone, perZone * HASH_BUCKET_COUNT]));
  for (let turn = 0, left = replicas * HASH_BUCKET_COUNT; left > 0; turn += 1) {
    const node = order[turn % order.length]!;
    const [held, room] = [buckets.get(node)!, zoneCapacity.get(zones[node]!)!];
    if (held === HASH_BUCKET_COUNT || room === 0) continue;
    buckets.set(node, held + 1);
    zoneCapacity.set(zones[node]!, room - 1);
    left -= 1;
  }
  return { zones, replicas, perZone, buckets };
}
