/** Assigns the nodes of a local cluster to zones. */
import { NAME_PATTERN } from '../src/core/cluster-file/schema.js';
import type { NodeTopology, Topology } from '../src/core/cluster-file/topology.js';
import { invalidArgument } from '../src/core/errors.js';

export type ZonedNode = Pick<NodeTopology, 'id' | 'zone'>;

/** Returns the distinct zones of the nodes, in order of first appearance. */
export function zoneNames(nodes: readonly ZonedNode[]): string[] {
  return [...new Set(nodes.flatMap(({ zone }) => zone ?? []))];
}

/** Returns the zone of the node at `index` when nodes are assigned round-robin. */
export function zoneAt(zones: readonly string[] | undefined, index: number): string | undefined {
  return zones?.[index % zones.length];
}

/** Throws INVALID_ARGUMENT unless `zones` is a list of distinct zone names, and each zone gets one of the `nodes`. */
export function checkZones(zones: readonly string[], nodes = Infinity): void {
  if (!Array.isArray(zones) || zones.length === 0) {
    throw invalidArgument(`zones must be a list of names, such as ['eu', 'us', 'ap'], not ${JSON.stringify(zones)}.`);
  }
  zones.forEach(checkZoneName);
  const twice: unknown = zones.find((zone, index) => zones.indexOf(zone) !== index);
  if (twice !== undefined) throw invalidArgument(`Zone ${JSON.stringify(twice)} is listed twice. List each zone once.`);
  if (nodes < zones.length) {
    throw invalidArgument(
      `${zones.length} zones need at least ${zones.length} nodes, not ${nodes}. Use more nodes or fewer zones.`,
    );
  }
}

function checkZoneName(zone: unknown): void {
  if (typeof zone !== 'string' || !new RegExp(NAME_PATTERN).test(zone)) {
    throw invalidArgument(`${JSON.stringify(zone)} is not a zone name. Use 1 to 64 letters, digits, "-" or "_".`);
  }
  if (/^(?:n\d+|clients)$/.test(zone)) {
    throw invalidArgument(
      `A zone cannot be called ${zone}, because faults use that name for a node or the clients. Choose another name.`,
    );
  }
}

/**
 * Throws INVALID_ARGUMENT if an existing cluster has other zones than the requested ones. Only the names are compared,
 * because added and removed nodes change the round-robin order.
 */
export function assertSameZones({ nodes }: Topology, wanted: readonly string[]): void {
  const present = zoneNames(nodes);
  if (present.length === wanted.length && present.every((zone) => wanted.includes(zone))) return;
  const has = present.length === 0 ? 'without zones' : `with zones ${present.join(', ')}`;
  const assignments = nodes.map(({ id }, index) => `${id}=${zoneAt(wanted, index)}`).join(' ');
  throw invalidArgument(
    `The data belongs to a cluster ${has}; you asked for zones ${wanted.join(', ')}. Start it with its current ` +
      `settings, or choose another folder for a new cluster (--folder). To change a running cluster: npx fulcrum zones ${assignments}`,
  );
}

/** Returns the first of the zones with the fewest nodes, or undefined if there are no zones. */
export function smallestZone(nodes: readonly ZonedNode[]): string | undefined {
  const size = (zone: string): number => nodes.filter((node) => node.zone === zone).length;
  return zoneNames(nodes).sort((a, b) => size(a) - size(b))[0];
}

/**
 * Returns the zone of a joining node: `wanted`, or else the zone with the fewest nodes. Throws INVALID_ARGUMENT if a
 * zone is requested in a cluster without zones.
 */
export function zoneOfNewNode({ name, nodes }: Topology, wanted: string | undefined): string | undefined {
  const zones = zoneNames(nodes);
  if (wanted === undefined) return smallestZone(nodes);
  if (!zones.includes(wanted)) checkZoneName(wanted);
  if (zones.length > 0) return wanted;
  throw invalidArgument(
    `Cluster ${name} has no zones, so a node cannot join zone ${wanted}. No node was added. Assign zones first: ` +
      `npx fulcrum zones ${nodes.map(({ id }) => `${id}=ZONE`).join(' ')}`,
  );
}
