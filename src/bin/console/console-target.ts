/** Determines the nodes that a console shows, and those whose processes it may control. */
import { readChaosFile } from '../../../chaos/chaos-file.js';
import { reloadTopology, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { firstReply, type AdminPool } from '../../adapters/grpc/admin/admin-pool.js';
import { FulcrumError } from '../../core/errors.js';
import { followMembers, localNodesOf, type ObservedMembers, type ObservedNodes } from '../cluster/observed-nodes.js';

const TIMEOUT_MS = 5_000;

/** `nodes` is empty if the user is not an administrator. */
export interface ConsoleTarget extends ObservedMembers {
  /** The addresses for reading and writing keys. */
  readonly addresses: readonly string[];
  /** Present if any member runs from the cluster file's folder. `cluster` lists only those members. */
  readonly local?: { readonly cluster: ClusterFile; readonly proxyUrl: string | undefined };
}

/** Returns the current target. The console calls it periodically to follow membership changes. */
export type TargetSource = () => Promise<ConsoleTarget>;

/** Contacts a running cluster. Rejects if no node answers or the credentials match no user. */
export async function attachToCluster(pool: AdminPool, observed: ObservedNodes): Promise<TargetSource> {
  const { seeds, cluster } = observed;
  try {
    await firstReply(seeds.map((address) => pool.at(address).status(TIMEOUT_MS)));
  } catch (error) {
    if (!(error instanceof FulcrumError) || error.code !== 'PERMISSION_DENIED') throw error;
    return async () => ({
      name: cluster?.topology.name ?? seeds.join(', '),
      replicas: null,
      nodes: [],
      addresses: seeds,
    });
  }
  return followTarget(pool, observed);
}

export function followTarget(pool: AdminPool, observed: ObservedNodes, knownProxyUrl?: string): TargetSource {
  const askMembers = followMembers(pool, observed);
  /** Remembered, so that a local node can still be restarted after it has lost its data folder. */
  let localAddresses = new Set<string>();
  return async () => {
    const members = await askMembers();
    const target = { ...members, addresses: members.nodes.map(({ address }) => address) };
    if (observed.cluster === undefined) return target;
    const { file } = observed.cluster;
    const topology = reloadTopology(observed.cluster);
    const withData = await localNodesOf({ file, topology });
    // A node that was removed or has moved may have left its folder behind.
    const nodes = topology.nodes
      .filter((node) => members.nodes.some(({ id, address }) => id === node.id && address === node.address))
      .filter((node) => localAddresses.has(node.address) || withData.includes(node));
    localAddresses = new Set(nodes.map(({ address }) => address));
    if (nodes.length === 0 || topology.name !== members.name) return target;
    const cluster = { file, topology: { ...topology, nodes } };
    return { ...target, local: { cluster, proxyUrl: knownProxyUrl ?? readChaosFile(cluster)?.url } };
  };
}
