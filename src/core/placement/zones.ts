/** The assignment of nodes to zones, which are failure domains such as racks or availability zones. */

/** The zone of each node, by node id. */
export type Zones = Readonly<{ [node: string]: string }>;

/** Returns the node's zone. Safe for node ids such as "constructor". */
export function zoneOf(zones: Zones | undefined, node: string): string | undefined {
  return zones !== undefined && Object.hasOwn(zones, node) ? zones[node] : undefined;
}

/** Returns the zones of `nodes` only, in a canonical order. */
export function zonesFor(nodes: readonly string[], zones: Zones): Zones {
  return Object.fromEntries(nodes.toSorted().map((node) => [node, zones[node]!]));
}

/** Whether each of `nodes` has the same zone, or no zone, in both assignments. */
export function sameZones(nodes: readonly string[], one: Zones | undefined, other: Zones | undefined): boolean {
  return nodes.every((node) => zoneOf(one, node) === zoneOf(other, node));
}

export function zoneNames(zones: Zones): string[] {
  return [...new Set(Object.values(zones))].sort();
}

/** Returns those of `nodes` that are in `zone`. */
export function nodesIn(zone: string | undefined, nodes: readonly string[], zones: Zones): string[] {
  return nodes.filter((node) => zones[node] === zone);
}

/** Sorts nodes by zone, then by id. The order does not depend on the locale. */
export function sortedByZone(nodes: readonly string[], zones: Zones): string[] {
  return nodes.toSorted((a, b) => ((zones[a] === zones[b] ? a < b : zones[a]! < zones[b]!) ? -1 : 1));
}
