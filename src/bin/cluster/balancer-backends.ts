/** Finds the load balancer's backends. The balancer has no credentials, so it reads the members from /readyz. */
import { readinessAt } from '../../../cluster/processes/readiness.js';
import { reloadTopology, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { parseAddress } from '../../core/cluster-file/address.js';
import { memberAddress } from '../../core/cluster-file/topology.js';
import type { L4Backend } from '../../edge/balancer/l4-node.js';
import type { NodeReadiness } from '../../edge/status/readiness.js';
import { MemberTracker, type MembershipReply } from './member-tracker.js';

/** Returns a function that lists the current backends and never rejects. It uses the cluster file until a node answers. */
export function followBackends(cluster: ClusterFile): () => Promise<L4Backend[]> {
  let { topology } = cluster;
  const ask = async (http: string): Promise<MembershipReply | undefined> => {
    const reply = await readinessAt<NodeReadiness>(http);
    if (reply?.cluster !== topology.name || reply.members === undefined) return undefined;
    return { ...reply, members: reply.members };
  };
  const tracker = new MemberTracker(ask, ({ http }) => [http]);
  return async () => {
    topology = reloadTopology({ file: cluster.file, topology });
    const listed = topology.nodes.map((node) => ({ id: node.id, ...memberAddress(node) }));
    const found = await tracker.refresh(
      listed.map(({ http }) => http),
      topology.name,
    );
    // If a member answers only at the file's HTTP address, as behind mapped ports, the file's gRPC address applies too.
    const reported = found?.members.map((member) =>
      member.route === member.http
        ? member
        : { ...member, ...listed.find(({ http }) => http === member.route), id: member.id },
    );
    // Forward to the direct addresses, because the client addresses may point at this balancer.
    return (reported ?? listed).map(({ id, address, clients, http }) => ({
      name: id,
      address: parseAddress(address)!,
      http: parseAddress(http)!,
      shownAddress: topology.chaos === true ? clients : address,
    }));
  };
}
