/** Determines the nodes that a console shows: from the cluster file if they are local, otherwise from the nodes. */
import { readChaosFile } from '../../../chaos/chaos-file.js';
import { runningNode } from '../../../cluster/processes/run-file.js';
import { folderOf, reloadTopology, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { firstReply, type AdminPool } from '../../adapters/grpc/admin/admin-pool.js';
import type { ConsoleNode } from '../../console/ports.js';
import { hostOf } from '../../core/cluster-file/address.js';
import { FulcrumError } from '../../core/errors.js';
import { isLoopback } from '../../core/access/insecure-bind.js';
import type { Membership } from '../../core/placement/ring.js';
import type { NodeReport } from '../../ports/admin.js';
import type { ObservedNodes } from '../cluster/observed-nodes.js';

const TIMEOUT_MS = 5_000;

export interface ConsoleTarget {
  readonly name: string;
  readonly replicas: number;
  /** Empty if the user is not an administrator. */
  readonly nodes: readonly ConsoleNode[];
  /** The addresses for reading and writing keys. */
  readonly addresses: readonly string[];
  /** Present if the nodes run on this machine. */
  readonly local?: { readonly cluster: ClusterFile; readonly proxyUrl: string | undefined };
}

/** Returns the current target. The console calls it periodically to follow membership changes. */
export type TargetSource = () => Promise<ConsoleTarget>;

export function localTarget(initial: ClusterFile, knownProxyUrl?: string): TargetSource {
  return async () => {
    const cluster = { file: initial.file, topology: reloadTopology(initial) };
    const { name, replicas, nodes } = cluster.topology;
    const local = { cluster, proxyUrl: knownProxyUrl ?? readChaosFile(cluster)?.url };
    return { name, replicas, nodes, addresses: nodes.map(({ address }) => address), local };
  };
}

/** Contacts a running cluster. Rejects if no node answers or the credentials match no user. */
export async function attachToCluster(pool: AdminPool, { seeds, cluster }: ObservedNodes): Promise<TargetSource> {
  try {
    await firstReply(seeds.map((address) => pool.at(address).status(TIMEOUT_MS)));
  } catch (error) {
    if (!(error instanceof FulcrumError) || error.code !== 'PERMISSION_DENIED') throw error;
    return async () => ({ name: cluster?.topology.name ?? seeds.join(', '), replicas: 0, nodes: [], addresses: seeds });
  }
  return cluster !== undefined && isRunningLocally(cluster) ? localTarget(cluster) : remoteTarget(pool, seeds);
}

function isRunningLocally(cluster: ClusterFile): boolean {
  const { nodes } = cluster.topology;
  return (
    nodes.every(({ address }) => isLoopback(hostOf(address))) &&
    nodes.some((node) => runningNode(folderOf(cluster, node)) !== undefined)
  );
}

function remoteTarget(pool: AdminPool, seeds: readonly string[]): TargetSource {
  let newest: NodeReport | undefined;
  /** The node that last answered at each address. */
  const answering = new Map<string, string>();
  const ask = async (address: string): Promise<void> => {
    const report = await pool.at(address).status(TIMEOUT_MS);
    if (newest !== undefined && report.cluster !== newest.cluster) return;
    answering.set(address, report.node);
    if (newest === undefined || report.members.epoch > newest.members.epoch) newest = report;
  };
  /** Falls back to a seed that reaches the node, such as a tunnel, if its advertised address has never answered. */
  const routed = (node: ConsoleNode): ConsoleNode => {
    const address = [node.address, ...seeds].find((one) => answering.get(one) === node.id);
    return { ...node, address: address ?? node.address };
  };
  return async () => {
    if (newest === undefined) await firstReply(seeds.map(ask));
    const advertised = membersIn(newest!).map(({ address }) => address);
    await Promise.allSettled([...new Set([...seeds, ...advertised])].map(ask));
    const nodes = membersIn(newest!).map(routed);
    return { name: newest!.cluster, replicas: newest!.replicas, nodes, addresses: nodes.map(({ address }) => address) };
  };
}

/** Returns the current and joining nodes, with their advertised addresses. */
function membersIn({ nodes, members }: NodeReport): ConsoleNode[] {
  const ids = [...new Set([...members.nodes, ...(members.goal?.nodes ?? [])])];
  const zones = new Map([members.goal ?? members, members].flatMap(zoneEntries));
  return ids
    .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))
    .map((id) => ({
      id,
      address: nodes.find((node) => node.id === id)?.address ?? members.addresses[id]!.clients,
      zone: zones.get(id),
    }));
}

function zoneEntries({ zones = {} }: Membership): [node: string, zone: string][] {
  return Object.entries(zones);
}
