/**
 * Compares memberships. Nodes that disagree on the membership could form disjoint majorities and lose acknowledged
 * writes.
 */
import type { Membership } from '../placement/ring.js';
import { zoneOf } from '../placement/zones.js';

/** Whether the nodes, their zones and the replication factor are the same. */
export function sameMembership(one: Membership, other: Membership): boolean {
  return describeMembership(one) === describeMembership(other);
}

/** Formats a membership with sorted node ids and any zones: `n1, n2, n3 with 3 replicas of each key`. */
export function describeMembership({ nodes, replicas, zones }: Membership): string {
  const named = nodes.toSorted().map((node) => (zones === undefined ? node : `${node} (${zoneOf(zones, node)})`));
  return `${named.join(', ')} with ${replicas} ${replicas === 1 ? 'replica' : 'replicas'} of each key`;
}
