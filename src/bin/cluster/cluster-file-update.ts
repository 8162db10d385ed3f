/** Records a completed change of the cluster in the cluster file that the command used. */
import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { updateNetwork } from '../../../chaos/chaos-file.js';
import { isLocal, topologyAfter } from '../../../cluster/planned-topology.js';
import { folderOf, writeClusterFile, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { parseTopology, type NodeTopology, type Topology } from '../../core/cluster-file/topology.js';
import { messageOf } from '../../core/errors.js';
import type { MemberChange } from '../../core/members/rebalance-plan.js';
import { zoneOf } from '../../core/placement/zones.js';
import type { MemberReport } from '../../ports/admin.js';
import type { NodesOptions } from '../arguments.js';
import type { Output } from '../terminal/output.js';
import { locateCluster, usesClusterFile } from './locate-cluster.js';

/** Only warns if the file cannot be written, because the nodes have already stored the change. */
export async function updateClusterFile(
  options: NodesOptions,
  output: Output,
  update: (cluster: ClusterFile) => Topology,
): Promise<ClusterFile | undefined> {
  if (!usesClusterFile(options)) return undefined;
  const cluster = await locateCluster(options);
  try {
    const topology = update(cluster);
    parseTopology(topology);
    return isDeepStrictEqual(topology, cluster.topology) ? cluster : await writeClusterFile(cluster.file, topology);
  } catch (error) {
    output.warning(`The change is in effect, but ${cluster.file} was not updated: ${messageOf(error)}`);
    return undefined;
  }
}

/** Also adds the members that joined from other machines, so that the file never runs out of nodes to ask. */
export async function recordChange(
  change: MemberChange,
  members: MemberReport,
  options: NodesOptions,
  output: Output,
): Promise<void> {
  const updated = await updateClusterFile(options, output, (cluster) => {
    const listed = cluster.topology.nodes;
    const entries = isStartedFromFile(cluster) ? [] : entriesOfMembers(members);
    const nodes = [
      ...listed.map((node) => withZone(node, node.zone ?? entries.find(({ id }) => id === node.id)?.zone)),
      ...entries.filter(({ id }) => listed.every((node) => node.id !== id)),
    ];
    return topologyAfter({ ...cluster.topology, nodes }, change, members.replicas);
  });
  // The simulated latency of a local cluster depends on each node's zone.
  if (updated !== undefined && change.kind === 'zones') await updateNetwork(updated);
}

/** Whether the file is that of a local cluster, for which `fulcrum up` starts every listed node. */
export function isStartedFromFile(cluster: ClusterFile): boolean {
  return isLocal(cluster.topology) && cluster.topology.nodes.some((node) => existsSync(folderOf(cluster, node)));
}

export function entriesOfMembers({ addresses, zones, goal }: MemberReport): NodeTopology[] {
  return Object.entries(addresses).map(([id, { address, clients, http }]) => {
    const entry = { id, address, ...(clients === address ? {} : { advertise: clients }), http, folder: id };
    return withZone(entry, zoneOf(goal?.zones, id) ?? zoneOf(zones, id));
  });
}

function withZone(node: NodeTopology, zone: string | undefined): NodeTopology {
  return zone === undefined ? node : { ...node, zone };
}
