import { hostOf } from '../../core/cluster-file/address.js';
import { nodeNamed, type NodeTopology, type Topology } from '../../core/cluster-file/topology.js';
import { isLoopback } from '../../core/access/insecure-bind.js';

/**
 * Returns whether other machines can reach the node, in which case a cluster without users admits only root. The Redis
 * endpoint of every node counts, because an endpoint sends its callers' requests to all nodes.
 */
export function isNodeExposed(topology: Topology, id: string): boolean {
  if (topology.insecure === true) return false;
  const self = nodeNamed(topology, id);
  return (
    isRemote(self, self.address) ||
    isRemote(self, self.http) ||
    topology.nodes.some((node) => isRemote(node, node.redis))
  );
}

function isRemote({ listen }: NodeTopology, address: string | undefined): boolean {
  return address !== undefined && !isLoopback(listen ?? hostOf(address));
}
