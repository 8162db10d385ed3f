/** Finds the members through the nodes in the cluster file, and reads the /readyz of each. */
import type { ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import type { NodesOptions } from '../arguments.js';
import { nodeStatus, type ProcessStatus } from './node-status.js';
import type { ClusterStatus } from './remote-status.js';

export async function statusOfMembers(cluster: ClusterFile, options: NodesOptions): Promise<ClusterStatus> {
  const { name, nodes } = cluster.topology;
  let reports = await Promise.all(nodes.map((node) => nodeStatus(cluster, node)));
  let members = newestMembership(reports) ?? (await membershipOfOlderNodes(reports, options));
  while (members !== undefined) {
    reports = await askMembers(cluster, members, reports);
    const newest = newestMembership(reports);
    if (newest === undefined || newest.epoch <= members.epoch) break;
    members = newest;
  }
  return { name, members, reports };
}

/** Returns the node that reaches the most peers. In a partition, its view is that of the larger side. */
export function bestConnected(nodes: readonly ProcessStatus[]): ProcessStatus {
  return nodes.reduce((best, node) => (peersReached(node) > peersReached(best) ? node : best));
}

/** Lists the links that are down, except those of a node that is already shown as not ready. */
export function missingLinksOf(nodes: readonly ProcessStatus[]): { readonly from: string; readonly to: string }[] {
  const notReady = new Set(nodes.filter(({ ready }) => !ready).map(({ id }) => id));
  return nodes
    .flatMap(({ id: from, peers }) => peers.filter(({ reachable }) => !reachable).map(({ id: to }) => ({ from, to })))
    .filter(({ from, to }) => !notReady.has(from) && !notReady.has(to));
}

/** Returns the status of each member. Asks only those that have not answered and are at an untried address. */
function askMembers(
  cluster: ClusterFile,
  { addresses }: NonNullable<ProcessStatus['members']>,
  asked: readonly ProcessStatus[],
): Promise<ProcessStatus[]> {
  return Promise.all(
    Object.entries(addresses).map(async ([id, { address, clients, http }]) => {
      const known = asked.find((one) => one.id === id);
      const own = known?.members?.addresses[id]?.clients;
      if (known !== undefined && (known.state !== 'down' || known.http === http))
        return { ...known, address: own ?? clients };
      return nodeStatus(cluster, { id, address, advertise: clients, http, folder: id });
    }),
  );
}

/** Within an epoch, views differ if a node was started but never added, or has missed a new address. */
function newestMembership(nodes: readonly ProcessStatus[]): ProcessStatus['members'] {
  const epoch = Math.max(...nodes.map(({ members }) => members?.epoch ?? -1));
  return epoch < 0 ? undefined : bestConnected(nodes.filter(({ members }) => members?.epoch === epoch)).members;
}

/** Before 0.5.0 only the Admin service lists the members. Without access to it, a dead one shows as missing links. */
async function membershipOfOlderNodes(
  nodes: readonly ProcessStatus[],
  options: NodesOptions,
): Promise<ProcessStatus['members']> {
  if (nodes.every(({ state }) => state !== 'up')) return undefined;
  const { remoteStatus } = await import('./remote-status.js');
  return (await remoteStatus(options).catch(() => undefined))?.members;
}

function peersReached({ state, peers }: ProcessStatus): number {
  return state === 'up' ? peers.filter(({ reachable }) => reachable).length : -1;
}
