/** Determines the nodes' status through the Admin service, for a cluster that is known only by its addresses. */
import { latestReport, type NodeStatus } from '../../client/admin/members.js';
import { zoneStatuses } from '../../core/members/zone-survival.js';
import type { NodeReadiness } from '../../edge/status/readiness.js';
import type { NodesOptions } from '../arguments.js';
import { policyStatusFromReport } from './cluster-report.js';
import type { ProcessStatus } from './node-status.js';
import { withAdmin } from './with-connection.js';

export interface ClusterStatus {
  readonly name: string;
  /** Undefined if no node reports the membership. */
  readonly members: NodeReadiness['members'];
  readonly reports: readonly ProcessStatus[];
}

export async function remoteStatus(options: NodesOptions): Promise<ClusterStatus> {
  const nodes = await withAdmin(options, (admin) => admin.status());
  const latest = latestReport(nodes);
  if (latest === undefined) throw nodes[0]!.problem!;
  const { cluster: name, replicas, members } = latest;
  return {
    name,
    members: { ...members, replicas },
    reports: nodes.map((node) => statusOf(node, members.addresses[node.id]?.http)),
  };
}

function statusOf({ id, address, report, problem }: NodeStatus, http = ''): ProcessStatus {
  const node = { id, address, http, pid: null };
  if (report === undefined) return { ...node, state: 'down', ready: false, reason: problem?.message, peers: [] };
  const { ready, members, peers, settlingProgress } = report;
  const { treesComplete, keysScanned, comparing, progress, conflictsKept: conflicts } = report.repair;
  const hints = Object.fromEntries(peers.filter((peer) => peer.hints > 0).map((peer) => [peer.id, peer.hints]));
  const available = members.phase === 'voting' ? [...report.reachable, id] : report.reachable;
  return {
    ...node,
    state: 'up',
    ready,
    phase: members.phase,
    joining: !members.nodes.includes(id) && id in members.addresses,
    reason: ready ? undefined : members.reason || 'the node does not reach a majority',
    peers: peers.map(({ id: peer, reachable, roundTripMs, clockOffsetMs }) => ({
      id: peer,
      reachable,
      roundTripMs,
      clockOffsetMs,
    })),
    policy: { ...policyStatusFromReport(report), settlingProgress },
    repair: { hints, treesComplete, keysScanned, comparing: comparing || null, progress, conflicts },
    disk: report.disk,
    damage: report.damage,
    scrub: report.scrub,
    certificateExpiresAtMs: report.certificateExpiresAtMs,
    slowNode: report.slowNode,
    zones: members.zones && zoneStatuses(members, available),
    transactions: members.transactions || undefined,
  };
}
