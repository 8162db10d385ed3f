/** Finds the members through the nodes in the cluster file, and reads the /readyz of each. */
import { readinessAt } from '../../../cluster/processes/readiness.js';
import type { ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import type { MemberAddress } from '../../core/members/rebalance-plan.js';
import type { NodeReadiness } from '../../edge/status/readiness.js';
import { MemberTracker } from './member-tracker.js';
import { nodeStatus, type ProcessStatus } from './node-status.js';
import type { ClusterStatus } from './remote-status.js';

type MembershipReadiness = NodeReadiness & { readonly members: object };

export async function statusOfMembers(cluster: ClusterFile): Promise<ClusterStatus> {
  const { name, nodes } = cluster.topology;
  const replies = new Map<string, Promise<NodeReadiness | undefined>>();
  const readOnce = (http: string): Promise<NodeReadiness | undefined> => {
    if (!replies.has(http)) replies.set(http, readinessAt<NodeReadiness>(http));
    return replies.get(http)!;
  };
  const ask = async (http: string): Promise<MembershipReadiness | undefined> => {
    const reply = await readOnce(http);
    return reply?.cluster === name && reply.members ? { ...reply, members: reply.members } : undefined;
  };
  const statusAt = (id: string, { address, clients, http }: MemberAddress): Promise<ProcessStatus> => {
    const folder = nodes.find((node) => node.id === id)?.folder ?? id;
    return nodeStatus(cluster, { id, address, advertise: clients, http, folder }, readOnce);
  };
  const found = await new MemberTracker(ask, ({ http }) => [http]).refresh(nodes.map(({ http }) => http));
  const listed = await Promise.all(nodes.map((node) => nodeStatus(cluster, node, readOnce)));
  const members = found?.newest.members;
  if (members === undefined) return { name, members, reports: listed };
  const reports = Object.entries(members.addresses).map(async ([id, at]) => {
    const current = found!.members.find((member) => member.id === id) ?? at;
    const answered = listed.find((node) => node.id === id && node.state !== 'down' && node.state !== 'silent');
    return answered === undefined ? statusAt(id, current) : { ...answered, address: current.clients };
  });
  return { name, members, reports: await Promise.all(reports) };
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

function peersReached({ state, peers }: ProcessStatus): number {
  return state === 'up' ? peers.filter(({ reachable }) => reachable).length : -1;
}
