/** Determines a node's status from its pid file, process state and /readyz response. */
import { readinessAt } from '../../../cluster/processes/readiness.js';
import { isPaused } from '../../../cluster/processes/run-file.js';
import { folderOf, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { clientAddress, type NodeTopology } from '../../core/cluster-file/topology.js';
import type { MemberPhase } from '../../core/members/member-status.js';
import type { NodeReadiness, StartingReadiness } from '../../edge/status/readiness.js';
import { processOfNode } from './this-machine.js';

/**
 * `starting`: the node is opening its store. `paused`: the process is stopped by a signal. `silent`: it runs but does
 * not answer over HTTP.
 */
type NodeState = 'up' | 'starting' | 'paused' | 'silent' | 'down';

export interface ProcessStatus {
  readonly id: string;
  readonly address: string;
  readonly http: string;
  readonly pid: number | null;
  readonly state: NodeState;
  readonly ready: boolean;
  /** The node's replication state, such as voting or catching up. Absent if the node does not respond. */
  readonly phase?: MemberPhase | undefined;
  /** Whether the node is still receiving its initial data. Absent if the node does not respond. */
  readonly joining?: boolean | undefined;
  /** Why the node is not ready. */
  readonly reason?: string | undefined;
  readonly peers: NodeReadiness['peers'];
  /** The node's consistency policy and the progress of any change to it. Absent if the node does not respond. */
  readonly policy?: NodeReadiness['stand'] | undefined;
  /** Anti-entropy status. The count of repaired keys (`mended`) is absent if the status came from the Admin service. */
  readonly repair?: (Omit<NodeReadiness['repair'], 'mended'> & { readonly mended?: number }) | undefined;
  readonly disk?: NodeReadiness['disk'];
  readonly damage?: NodeReadiness['damage'];
  readonly scrub?: NodeReadiness['scrub'];
  readonly zones?: NodeReadiness['zones'];
  readonly transactions?: NodeReadiness['transactions'];
  readonly certificateExpiresAtMs?: NodeReadiness['certificateExpiresAtMs'];
  /** The slow node that this node reports, which is usually another one. */
  readonly slowNode?: NodeReadiness['slowNode'];
}

export async function nodeStatus(
  cluster: ClusterFile,
  node: NodeTopology,
  read = readinessAt<NodeReadiness | StartingReadiness>,
): Promise<ProcessStatus> {
  const { id, http } = node;
  const address = clientAddress(node);
  const pid = processOfNode(cluster, node)?.pid ?? null;
  if (pid !== null && isPaused(pid, folderOf(cluster, node))) {
    return { id, address, http, pid, state: 'paused', ready: false, reason: 'paused by a signal', peers: [] };
  }
  const readiness = await read(http);
  // Check the node and cluster names, because another process may hold the port.
  if (readiness?.node !== id || readiness.cluster !== cluster.topology.name) {
    const state = pid === null ? 'down' : 'silent';
    return { id, address, http, pid, state, ready: false, reason: `no answer from ${http}`, peers: [] };
  }
  if ('startup' in readiness)
    return {
      id,
      address,
      http,
      pid: readiness.pid,
      state: 'starting',
      ready: false,
      reason: readiness.reason,
      peers: [],
    };
  const { ready, reason, phase, joining, peers, stand: policy, repair, zones, transactions } = readiness;
  return {
    id,
    address,
    http,
    pid: readiness.pid,
    state: 'up',
    ready,
    phase,
    joining,
    reason,
    peers,
    policy,
    repair,
    disk: readiness.disk,
    damage: readiness.damage,
    scrub: readiness.scrub,
    zones,
    transactions,
    certificateExpiresAtMs: readiness.certificateExpiresAtMs,
    slowNode: readiness.slowNode,
  };
}
