/** Derives a node's view of the membership from its stored metadata and the cluster file. */
import { memberAddress, nodeNamed, zonesIn, type Topology } from '../../core/cluster-file/topology.js';
import type { ProcessId } from '../../core/register/ballot.js';
import type { Layout } from '../../core/members/rebalance-plan.js';
import type { Node } from '../../node/node.js';
import type { NodeOptions } from '../../node/node-options.js';
import type { PersistentMetadata } from '../../node/replica/persistent-metadata.js';
import type { Hello } from '../../ports/pipe.js';
import { unknownMemberError } from '../cluster/start-failure.js';
import {
  INITIAL_MEMBERSHIP_CONFIG,
  initialConfigOf,
  type MembershipConfig,
} from '../../core/members/membership-config.js';
import type { Store } from '../../ports/store.js';
import type { Log } from '../../ports/log.js';
import { readNodeMetadata } from './node-store.js';

export type Cluster = NodeOptions['cluster'];

/**
 * Returns the stored membership, or the cluster file's for a new node. Addresses in the file take precedence over
 * stored ones, which may be out of date.
 */
export function clusterOf(
  { nodes: listed, ...topology }: Topology,
  { members, membershipConfig }: PersistentMetadata,
  folder: string,
): Cluster {
  const { name, policy } = topology;
  const { nodes, replicas } = membershipConfig.layout ?? members ?? { ...topology, nodes: listed.map(({ id }) => id) };
  const known = { ...membershipConfig.layout?.addresses, ...addressesIn(listed) };
  const unknown = nodes.find((id) => known[id] === undefined);
  if (unknown !== undefined) throw unknownMemberError(unknown, folder);
  const addresses = Object.fromEntries(nodes.map((id) => [id, known[id]!]));
  return { name, policy, nodes, replicas, addresses };
}

/** Returns the membership configuration of a new cluster with this cluster file. */
export function membershipConfigFromFile({ nodes, replicas }: Topology): MembershipConfig {
  const ids = nodes.map(({ id }) => id);
  return initialConfigOf({ nodes: ids, replicas, zones: zonesIn({ nodes }), addresses: addressesIn(nodes) });
}

export function layoutFromFile(topology: Topology): Layout {
  const { nodes, replicas } = topology;
  const plain = { nodes: nodes.map(({ id }) => id), replicas, addresses: addressesIn(nodes), goal: null, move: null };
  return membershipConfigFromFile(topology).layout ?? plain;
}

/** Reads the node's stored metadata, and completes it for a node that starts for the first time. */
export async function loadStartupMetadata(
  store: Store,
  directory: { withSavedMembers(topology: Topology): Topology },
  { self, topology, log }: { readonly self: ProcessId; readonly topology: Topology; readonly log: Log },
): Promise<PersistentMetadata> {
  const memory = await readNodeMetadata(store, topology.policy);
  const config = await startingConfig(directory.withSavedMembers(topology), memory, store);
  const { zone } = nodeNamed(topology, self.node);
  if (zone !== undefined && zone !== (config.layout?.goal ?? config.layout)?.zones?.[self.node])
    log.warn({ zone }, 'The zone in the cluster file is not in effect; apply it with "fulcrum zones --apply"');
  return { ...memory, membershipConfig: config };
}

/**
 * Returns the membership configuration to start with. The cluster file's zones apply only to an empty node, because
 * existing keys were placed without them (docs/protocol.md rule 23a).
 */
async function startingConfig(
  topology: Topology,
  { membershipConfig }: PersistentMetadata,
  store: Store,
): Promise<MembershipConfig> {
  const isStored = membershipConfig !== INITIAL_MEMBERSHIP_CONFIG;
  if (isStored || zonesIn(topology) === undefined) return membershipConfig;
  // Store format 2 has records but no membership configuration.
  return (await isEmpty(store)) ? membershipConfigFromFile(topology) : membershipConfig;
}

function isEmpty(store: Store): Promise<boolean> {
  return new Promise((resolve, reject) => {
    store.scan('', 1, (error, page) => (error === null ? resolve(page.entries.length === 0) : reject(error)));
  });
}

function addressesIn(nodes: Topology['nodes']): Layout['addresses'] {
  return Object.fromEntries(nodes.map((node) => [node.id, memberAddress(node)]));
}

/** Builds the handshake message for clients: the members, their addresses and the policy. */
export function buildClientHello(
  { lost, epochs, policyState, now, slowNode }: Node,
  layout: Layout,
  self: ProcessId,
  topology: Topology,
): Hello {
  const { nodes, replicas, addresses, move, zones, placement } = layout;
  return {
    cluster: topology.name,
    process: self,
    policy: policyState.policy,
    policyEpoch: policyState.epoch,
    clock: now(),
    nodes: nodes.map((id) => ({ id, address: addresses[id]!.clients })),
    replicas: Math.min(replicas, nodes.length),
    zones,
    placement,
    move,
    lost: lost(),
    membersEpoch: epochs.config,
    slowNode,
  };
}
