/** Observes the nodes. A local node has a process and a folder to inspect; any other node has only its Admin service. */
import type { ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import type { AdminPool } from '../../adapters/grpc/admin/admin-pool.js';
import type { ConsoleNode, NodeObservation, Observer } from '../../console/ports.js';
import { FulcrumError } from '../../core/errors.js';
import type { Credentials } from '../../ports/tls.js';
import { displayStateOf, localFaultsOf, observeLocalNode } from './node-faults.js';

const TIMEOUT_MS = 2_000;

/** `local` lists the local nodes. */
export function createObserver(
  pool: AdminPool,
  nodes: readonly ConsoleNode[],
  local: ClusterFile | undefined,
  credentials: Credentials,
): Observer {
  const isLocal = (id: string): boolean => local?.topology.nodes.some((node) => node.id === id) === true;
  return {
    observe: () =>
      Promise.all(nodes.map((node) => (isLocal(node.id) ? observeLocalNode(local!, node.id) : observe(pool, node)))),
    // Clock and disk faults are shown only where the console can heal them.
    inside: async (id) => (isLocal(id) ? localFaultsOf(local!, id, credentials) : undefined),
  };
}

async function observe(pool: AdminPool, { id, address }: ConsoleNode): Promise<NodeObservation> {
  const silent = (reason: string): NodeObservation => ({ id, pid: null, state: 'silent', reason, peers: [] });
  try {
    const { node, ready, members, peers } = await pool.at(address).status(TIMEOUT_MS);
    if (node !== id) return silent(`${node} answers at this address`);
    const state = displayStateOf({ ready, phase: members.phase, joining: !members.nodes.includes(id), peers });
    const reason = ready ? undefined : members.reason || 'the node cannot reach a majority';
    return { id, pid: null, state, reason, peers };
  } catch (error) {
    return silent(error instanceof FulcrumError && !error.retryable ? error.message : 'no answer');
  }
}
