/** Validates a requested membership change and computes the membership that it asks for. */
import { NODES_MAX, REPLICAS_DEFAULT, REPLICAS_MAX } from '../defaults.js';
import { zoneNames, zoneOf, zonesFor, type Zones } from '../placement/zones.js';
import type { Membership } from '../placement/ring.js';

/** A node's addresses, each as host:port. */
export interface MemberAddress {
  /** The gRPC address that peers use. */
  readonly address: string;
  /** The gRPC address that clients use. */
  readonly clients: string;
  /** The node's HTTP server. */
  readonly http: string;
}

export type LayoutChange =
  /** A new node needs a `zone` if and only if the cluster has zones. A node that is a member keeps its zone. */
  | { readonly kind: 'add'; readonly node: string; readonly at: MemberAddress; readonly zone?: string | undefined }
  | { readonly kind: 'remove'; readonly node: string }
  | { readonly kind: 'replicas'; readonly replicas: number }
  /** Sets the zones of these nodes. In a cluster without zones, it must name every node. */
  | { readonly kind: 'zones'; readonly zones: Zones };

/** Returns the nodes, replication factor and zones after `change`, or an error message. */
export function requestedMembership(members: Membership, change: LayoutChange): Membership | string {
  const { nodes, replicas, zones } = members;
  switch (change.kind) {
    case 'add':
      return withNode(members, change.node, change.zone);
    case 'remove':
      if (nodes.length === 1 && nodes.includes(change.node))
        return `${change.node} is the last node of the cluster and cannot be removed`;
      return membershipOf(
        nodes.filter((node) => node !== change.node),
        replicas,
        zones,
      );
    case 'replicas':
      if (change.replicas > REPLICAS_MAX) return `a key has at most ${REPLICAS_MAX} replicas`;
      if (change.replicas <= nodes.length) return membershipOf(nodes, change.replicas, zones);
      return `${change.replicas} replicas of each key need as many nodes, but the cluster has ${nodes.length}: add a node first`;
    case 'zones':
      return withZones(members, { ...zones, ...change.zones });
  }
}

/** Returns why a new node cannot join with this zone, or without one. Returns undefined if it can. */
export function newNodeZoneProblem(
  zones: Zones | undefined,
  node: string,
  zone: string | undefined,
): string | undefined {
  if (zones !== undefined && zone === undefined)
    return `the cluster has zones (${zoneNames(zones).join(', ')}), so ${node} needs one: add --zone`;
  if (zones === undefined && zone !== undefined)
    return `the cluster has no zones, so ${node} cannot have one: assign them first with "fulcrum zones"`;
  return undefined;
}

function withNode({ nodes, replicas, zones }: Membership, node: string, zone: string | undefined): Membership | string {
  if (nodes.includes(node)) return membershipOf(nodes, replicas, zones);
  if (nodes.length >= NODES_MAX) return `a cluster has at most ${NODES_MAX} nodes: remove one first`;
  const problem = newNodeZoneProblem(zones, node, zone);
  if (problem !== undefined) return problem;
  // In a fully replicated cluster, a new node also raises the replication factor, up to the default.
  const isFullyReplicated = nodes.length === replicas && replicas < REPLICAS_DEFAULT;
  return membershipOf(
    [...nodes, node],
    isFullyReplicated ? replicas + 1 : replicas,
    zones && { ...zones, [node]: zone! },
  );
}

function withZones({ nodes, replicas }: Membership, zones: Zones): Membership | string {
  const unknown = Object.keys(zones).filter((node) => !nodes.includes(node));
  if (unknown.length > 0) return `not a cluster member: ${unknown.join(', ')}. The members are ${nodes.join(', ')}`;
  const missing = nodes.filter((node) => zoneOf(zones, node) === undefined);
  if (missing.length > 0) return `every node needs a zone: also name one for ${missing.join(', ')}`;
  return membershipOf(nodes, replicas, zones);
}

function membershipOf(nodes: readonly string[], replicas: number, zones: Zones | undefined): Membership {
  return zones === undefined ? { nodes, replicas } : { nodes, replicas, zones: zonesFor(nodes, zones) };
}
