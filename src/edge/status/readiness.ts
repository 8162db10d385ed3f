/** Builds the response body of /readyz. */
import { majority } from '../../core/level.js';
import type { MemberPhase, MemberStatus } from '../../core/members/member-status.js';
import type { NodeState, NodeStats, PeerStats, RepairStats, SpaceStats } from '../../core/live/node-stats.js';
import type { Layout } from '../../core/members/rebalance-plan.js';
import { zoneStatuses, type ZoneStatus } from '../../core/members/zone-survival.js';

export interface NodeReadiness extends NodeIdentity {
  readonly ready: boolean;
  /** Why the node is not ready. */
  readonly reason?: string | undefined;
  readonly peers: readonly Pick<PeerStats, 'id' | 'reachable' | 'roundTripMs' | 'clockOffsetMs'>[];
  /** The node's membership phase, which determines whether it votes. */
  readonly phase: MemberPhase;
  /** Progress of this node in copying the data that it lacks from its peers, from 0 to 1. */
  readonly learnt: number;
  /** Whether the node is new and has not yet received its first keys. */
  readonly joining: boolean;
  /** The cluster's zones, judged by the nodes that this one reaches. Absent in a cluster without zones. */
  readonly zones?: readonly ZoneStatus[] | undefined;
  readonly transactions?: NodeState['members']['transactions'];
  readonly stand: NodeState['policyState'];
  readonly repair: RepairReadiness;
  /** Absent if the file system reports no size. */
  readonly disk?: SpaceStats | undefined;
  /** Statistics about damaged records. */
  readonly damage?: NodeStats['damage'];
  readonly scrub?: NodeStats['scrub'];
  /** The membership as this node knows it, with joining and leaving nodes. */
  readonly members?: (Pick<Layout, 'replicas' | 'addresses'> & { readonly epoch: number }) | undefined;
  readonly certificateExpiresAtMs?: NodeStats['certificateExpiresAtMs'];
  /** The node that a majority finds slow. It does not affect `ready`. */
  readonly slowNode?: NodeState['slowNode'];
}

/** Status of anti-entropy and hinted handoff. */
interface RepairReadiness extends Pick<RepairStats, 'treesComplete' | 'keysScanned' | 'progress' | 'mended'> {
  /** Number of writes stored for hinted handoff, by target node. */
  readonly hints: Readonly<{ [node: string]: number }>;
  /** The peer in the current anti-entropy comparison, or null. */
  readonly comparing: string | null;
  /** Number of entries in the conflict ledger. */
  readonly conflicts: number;
}

/** Identifies the responding node. */
export interface NodeIdentity {
  readonly cluster: string;
  readonly node: string;
  readonly pid: number;
  readonly incarnation: string;
}

/** Builds the readiness report. `refusals` maps each peer that rejects this node to its reason. */
export function readinessOf(
  identity: NodeIdentity,
  stats: NodeState & Pick<NodeStats, 'disk' | 'damage' | 'scrub' | 'certificateExpiresAtMs'>,
  stopping: boolean,
  refusals: ReadonlyMap<string, string>,
): NodeReadiness {
  const { ready, notReadyReason, memberStatus, members, peers, policyState, repair, disk, damage, scrub } = stats;
  const { treesComplete, keysScanned, comparing = null, progress, mended, conflictsKept: conflicts } = repair;
  const { certificateExpiresAtMs, slowNode } = stats;
  const { nodes, replicas, addresses } = members.layout;
  const hints = Object.fromEntries(peers.filter((peer) => peer.hints > 0).map((peer) => [peer.id, peer.hints]));
  const available = peers.filter(({ reachable }) => reachable).map(({ id }) => id);
  if (memberStatus.phase === 'voting') available.push(identity.node);
  return {
    ready: ready && !stopping,
    ...(stopping
      ? { reason: 'the node is stopping' }
      : !ready && { reason: notReadyReason ?? unreadyReason(memberStatus, peers, refusals) }),
    ...identity,
    phase: memberStatus.phase,
    learnt: memberStatus.learnt,
    joining: !nodes.includes(identity.node) && identity.node in addresses,
    peers: peers.map(({ id, reachable, roundTripMs, clockOffsetMs }) => ({
      id,
      reachable,
      roundTripMs,
      clockOffsetMs,
    })),
    ...(members.layout.zones && { zones: zoneStatuses(members.layout, available) }),
    ...(members.transactions && { transactions: members.transactions }),
    ...(disk?.space && { disk: disk.space }),
    ...(damage && { damage, scrub }),
    members: { epoch: members.epoch, replicas: Math.min(replicas, nodes.length), addresses },
    ...(certificateExpiresAtMs && { certificateExpiresAtMs }),
    ...(slowNode && { slowNode }),
    stand: policyState,
    repair: { hints, treesComplete, keysScanned, comparing, progress, mended, conflicts },
  };
}

/** A step of a node's startup. `done` and `total` count the tables of its store. */
export interface StartupProgress {
  readonly step: string;
  readonly done?: number;
  readonly total?: number;
}

/** The body of /readyz before the node runs. It keeps the fields that callers read without checking. */
export interface StartingReadiness extends Omit<NodeReadiness, 'phase' | 'stand'> {
  readonly startup: StartupProgress;
}

export function startingReadiness(identity: NodeIdentity, startup: StartupProgress): StartingReadiness {
  const count = startup.total === undefined ? '' : ` (${startup.done} of ${startup.total} tables)`;
  return {
    ready: false,
    reason: `the node is starting: ${startup.step}${count}`,
    ...identity,
    startup,
    learnt: 0,
    joining: false,
    peers: [],
    repair: { hints: {}, treesComplete: false, keysScanned: 0, comparing: null, progress: 0, mended: 0, conflicts: 0 },
  };
}

function unreadyReason(
  { reason }: MemberStatus,
  peers: readonly PeerStats[],
  refusals: ReadonlyMap<string, string>,
): string {
  const nodes = peers.length + 1;
  const reached = peers.filter(({ reachable }) => reachable).length + 1;
  const why = [...refusals].map(([peer, refusal]) => `. ${peer}: ${refusal}`).join('');
  if (reason !== '' && refusals.size === 0) return reason;
  return `${reached} of ${nodes} nodes reached, itself included; ${majority(nodes)} are needed${why}`;
}
