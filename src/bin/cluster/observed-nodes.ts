/** Finds the nodes for the commands that observe a cluster, and so must keep working while faults are injected. */
import { folderOf, reloadTopology, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { ownerOf } from '../../adapters/disk/data-folder.js';
import type { AdminPool } from '../../adapters/grpc/admin/admin-pool.js';
import type { ConsoleNode } from '../../console/ports.js';
import { isLoopback } from '../../core/access/insecure-bind.js';
import { hostOf } from '../../core/cluster-file/address.js';
import { clientAddress, type NodeTopology, type Topology } from '../../core/cluster-file/topology.js';
import { zoneOf } from '../../core/placement/zones.js';
import type { Credentials } from '../../ports/tls.js';
import type { NodesOptions } from '../arguments.js';
import { locateCluster, locateNodes, usesClusterFile } from './locate-cluster.js';
import { MemberTracker } from './member-tracker.js';

const STATUS_TIMEOUT_MS = 2_000;

export interface ObservedNodes {
  /** gRPC addresses, which bypass any fault-injection proxies. */
  readonly seeds: readonly string[];
  readonly credentials: Credentials;
  /** Undefined if the addresses come from --nodes or FULCRUM_URL. */
  readonly cluster: ClusterFile | undefined;
}

export interface ObservedMembers {
  readonly name: string;
  /** Null until a node has answered. Until then, `nodes` are those of the cluster file, if there is one. */
  readonly replicas: number | null;
  readonly nodes: readonly ConsoleNode[];
}

export async function locateObservedNodes(options: NodesOptions): Promise<ObservedNodes> {
  const { nodes, ...credentials } = await locateNodes(options);
  const cluster = usesClusterFile(options) ? await locateCluster(options) : undefined;
  const seeds = cluster?.topology.chaos === true ? seedsIn(cluster.topology) : nodes;
  return { seeds, credentials, cluster };
}

/** Returns a function that asks the nodes for the current members. It never rejects. */
export function followMembers(pool: AdminPool, { seeds, cluster }: ObservedNodes): () => Promise<ObservedMembers> {
  const tracker = new MemberTracker(
    (address) =>
      pool
        .at(address)
        .status(STATUS_TIMEOUT_MS)
        .catch(() => undefined),
    // The client address comes second, because it may belong to a faulty proxy or a load balancer.
    ({ address, clients }) => [address, clients],
  );
  return async () => {
    const topology = cluster && reloadTopology(cluster);
    const found = await tracker.refresh(topology ? seedsIn(topology) : seeds, topology?.name);
    if (found === undefined) {
      const nodes = topology?.nodes.map((node) => ({
        id: node.id,
        address: node.address,
        shownAddress: clientAddress(node),
      }));
      return { name: topology?.name ?? seeds.join(', '), replicas: null, nodes: nodes ?? [] };
    }
    const { cluster: name, replicas, members } = found.newest;
    const nodes = found.members.map(({ id, route, clients }) => ({
      id,
      address: route,
      shownAddress: clients,
      zone: zoneOf(members.zones, id) ?? zoneOf(members.goal?.zones, id),
    }));
    return { name, replicas, nodes };
  };
}

function seedsIn({ nodes, chaos }: Topology): string[] {
  return nodes.flatMap((node) => (chaos === true ? [node.address] : [node.address, clientAddress(node)]));
}

/** Returns the nodes that listen on loopback and own the data folder that this cluster file gives them. */
export async function localNodesOf(cluster: ClusterFile): Promise<NodeTopology[]> {
  const nodes = cluster.topology.nodes.filter(({ address }) => isLoopback(hostOf(address)));
  const owners = await Promise.all(nodes.map((node) => ownerOf(folderOf(cluster, node)).catch(() => undefined)));
  return nodes.filter(({ id }, index) => owners[index]?.node === id);
}
