/**
 * Ports of a cluster started with `up --chaos`. The client proxies take the well-known gRPC ports (7401, …) and the
 * nodes listen on random ones, so that a client with a hard-coded address cannot bypass a fault.
 */
import { parseAddress } from '../src/core/cluster-file/address.js';
import { clientAddress, type NodeTopology, type Topology } from '../src/core/cluster-file/topology.js';
import { invalidArgument } from '../src/core/errors.js';
import { LOOPBACK } from './planned-topology.js';
import { isInRandomRange, randomPortRange } from './processes/ports.js';

/**
 * Moves each node that has no proxy yet to a random port. Clients keep the node's original address, where its proxy
 * will listen.
 */
export async function withNodesBehindProxies(topology: Topology): Promise<Topology> {
  const planned = new Set(topology.nodes.flatMap(({ address, http }) => [address, http]));
  const moved = async (node: NodeTopology): Promise<NodeTopology> => {
    if (node.advertise !== undefined) return node;
    const address = `${LOOPBACK}:${await randomPortRange(1)}`;
    return planned.has(address) ? moved(node) : { ...node, address, advertise: node.address };
  };
  return { ...topology, nodes: await Promise.all(topology.nodes.map(moved)) };
}

/** Throws INVALID_ARGUMENT if fault injection proxies would replace proxies that the user has configured. */
export function assertNoUserProxies({ nodes }: Topology): void {
  const node = nodes.find(({ advertise, dial }) => advertise !== undefined || dial !== undefined);
  if (node === undefined) return;
  throw invalidArgument(
    `Node ${node.id} has "advertise" or "dial" in the cluster file, which --chaos would overwrite. Nothing was ` +
      'changed. Add --direct, or remove these fields.',
  );
}

/** Undoes {@link withNodesBehindProxies}: sets each node's address back to the one that clients connect to. */
export function withWellKnownPorts(topology: Topology): Topology {
  if (topology.chaos !== true) return topology;
  // Leave nodes outside the random port range unchanged: earlier releases gave the fixed port to the node, not its
  // proxy.
  const nodes = topology.nodes.map((node) =>
    isInRandomRange(parseAddress(node.address)!.port) ? { ...node, address: clientAddress(node) } : node,
  );
  return { ...topology, nodes };
}
