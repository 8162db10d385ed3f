/** Plans a local cluster's topology and ports from the command's options and the cluster file, if one exists. */
import { randomBytes } from 'node:crypto';
import { plannedNodes, plannedTopology, type ClusterSettings } from '../../../cluster/planned-topology.js';
import { choosePorts, type MovedPort } from '../../../cluster/processes/ports.js';
import { withWellKnownPorts } from '../../../cluster/proxy-ports.js';
import { readClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import type { Topology } from '../../core/cluster-file/topology.js';

interface RequestedCluster extends ClusterSettings {
  /** First gRPC port of a new cluster. */
  readonly grpcPort?: number | undefined;
  readonly httpPort?: number | undefined;
}

interface ClusterPlan {
  readonly topology: Topology;
  readonly moved: readonly MovedPort[];
}

/**
 * Chooses a local cluster's topology and ports. Throws INVALID_ARGUMENT if `wanted` conflicts with the cluster file.
 */
export async function planCluster(file: string, wanted: RequestedCluster): Promise<ClusterPlan> {
  const existing = (await readClusterFile(file))?.topology;
  // Validate the settings before searching for ports.
  plannedTopology('planned', existing, wanted, { grpc: [], http: [] });
  const preferredPorts = { grpcFirst: wanted.grpcPort, httpFirst: wanted.httpPort };
  const ports = await choosePorts(
    plannedNodes(existing, wanted),
    existing && withWellKnownPorts(existing),
    preferredPorts,
  );
  const topology = plannedTopology(`local-${randomBytes(3).toString('hex')}`, existing, wanted, ports);
  return { topology, moved: ports.moved };
}
