/** Finds the nodes for the commands that observe a cluster, and so must keep working while faults are injected. */
import type { ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import type { Credentials } from '../../ports/tls.js';
import type { NodesOptions } from '../arguments.js';
import { locateCluster, locateNodes, usesClusterFile } from './locate-cluster.js';

export interface ObservedNodes {
  /** gRPC addresses, which bypass any fault-injection proxies. */
  readonly seeds: readonly string[];
  readonly credentials: Credentials;
  /** Undefined if the addresses come from --nodes or FULCRUM_URL. */
  readonly cluster: ClusterFile | undefined;
}

export async function locateObservedNodes(options: NodesOptions): Promise<ObservedNodes> {
  const { nodes, ...credentials } = await locateNodes(options);
  const cluster = usesClusterFile(options) ? await locateCluster(options) : undefined;
  const seeds = cluster?.topology.chaos === true ? cluster.topology.nodes.map(({ address }) => address) : nodes;
  return { seeds, credentials, cluster };
}
