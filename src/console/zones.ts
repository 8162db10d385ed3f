/** Groups nodes by zone, and applies a fault to a whole zone. */
import { invalidArgument } from '../core/errors.js';
import type { ProcessAction, ZoneControl } from './api.js';
import type { ConsoleNode, LinkFaults, NodeObservation } from './ports.js';

/** Returns the node ids of each zone, in the order in which the zones first appear. */
export function zonesOf(nodes: readonly ConsoleNode[]): Map<string, string[]> {
  const zones = new Map<string, string[]>();
  for (const { id, zone } of nodes) if (zone !== undefined) zones.set(zone, [...(zones.get(zone) ?? []), id]);
  return zones;
}

/** Replaces the nodes of each zone that is listed completely with the zone's name. */
export function withZoneNames(ids: readonly string[], zones: ReadonlyMap<string, readonly string[]>): string[] {
  const complete = [...zones].filter(([, nodes]) => nodes.every((id) => ids.includes(id)));
  return [...new Set(ids.map((id) => complete.find(([, nodes]) => nodes.includes(id))?.[0] ?? id))];
}

/** Throws INVALID_ARGUMENT if there is no such zone. */
export function nodesInZone(nodes: readonly ConsoleNode[], zone: string): string[] {
  const zones = zonesOf(nodes);
  const found = zones.get(zone);
  if (found !== undefined) return found;
  const remedy =
    zones.size === 0 ? 'This cluster has no zones, so name a node' : `Use one of ${[...zones.keys()].join(', ')}`;
  throw invalidArgument(`Nothing was done: there is no zone ${JSON.stringify(zone)}. ${remedy}.`);
}

/** Whether an action on a zone includes a node in this state. Restarting a zone leaves its running nodes alone. */
export function appliesTo(action: ProcessAction, { state, isStuttering }: NodeObservation): boolean {
  if (action === 'restart') return state === 'down';
  return action === 'resume' ? state === 'paused' || isStuttering === true : state !== 'down';
}

/** Changes the links that leave a zone, and returns a description for the event feed. */
export async function changeZoneLinks(
  links: LinkFaults,
  nodes: readonly ConsoleNode[],
  control: Exclude<ZoneControl, { readonly do: ProcessAction }>,
): Promise<string> {
  const inside = nodesInZone(nodes, control.zone);
  const each = (others: readonly string[], change: (a: string, b: string) => Promise<void>) =>
    Promise.all(inside.flatMap((a) => others.map((b) => change(a, b))));
  if (control.do === 'slow') {
    const outside = nodes.map(({ id }) => id).filter((id) => !inside.includes(id));
    await each(outside, (a, b) => links.slowLink(a, b, control.ms));
    return `links out of zone ${control.zone} ${control.ms > 0 ? `+${control.ms} ms` : 'at full speed'}`;
  }
  const isCut = control.do === 'cut';
  await each(nodesInZone(nodes, control.otherZone), (a, b) => (isCut ? links.cut(a, b) : links.restore(a, b)));
  return `links ${control.zone}—${control.otherZone} ${isCut ? 'cut' : 'restored'}`;
}
