/** Observes nodes through the Admin service alone, for a cluster whose processes and HTTP ports are out of reach. */
import type { AdminPool } from '../../adapters/grpc/admin/admin-pool.js';
import type { ConsoleNode, NodeObservation, Observer } from '../../console/ports.js';
import { FulcrumError } from '../../core/errors.js';
import { displayStateOf } from './node-faults.js';

const TIMEOUT_MS = 2_000;

export function remoteObserver(pool: AdminPool, nodes: readonly ConsoleNode[]): Observer {
  return {
    observe: () => Promise.all(nodes.map((node) => observe(pool, node))),
    // Clock and disk faults are shown only where the console can heal them.
    inside: async () => undefined,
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
