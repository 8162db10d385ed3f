/**
 * Compares memberships. Nodes that disagree on the membership could form disjoint majorities and lose acknowledged
 * writes.
 */
import type { Membership } from '../ring.js';

export function sameMembership(one: Membership, other: Membership): boolean {
  return describeMembership(one) === describeMembership(other);
}

/** Formats a membership with sorted node ids: `n1, n2, n3 with 3 replicas of each key`. */
export function describeMembership({ nodes, replicas }: Membership): string {
  return `${nodes.toSorted().join(', ')} with ${replicas} ${replicas === 1 ? 'replica' : 'replicas'} of each key`;
}
