/** Combines the status reports of all nodes into one view of the cluster's membership. */
import type { Layout } from '../../core/members/rebalance-plan.js';
import { Ring, type Membership } from '../../core/placement/ring.js';
import { workLeft } from '../../core/members/rebalance-progress.js';
import type { MemberReport, NodeReport } from '../../ports/admin.js';
import type { NodeAddress } from '../../ports/pipe.js';
import type { FulcrumError } from '../../core/errors.js';
import { retryableRefusal } from '../../core/errors.js';
import { WIRE_VERSION_MIN } from '../../core/wire-version.js';
import { zoneStatuses, type ZoneStatus } from '../../core/members/zone-survival.js';
import { zoneOf } from '../../core/placement/zones.js';

/** One node's status report, or the error from requesting it. */
export interface NodeStatus extends NodeAddress {
  readonly report: NodeReport | undefined;
  readonly problem: FulcrumError | undefined;
}

/**
 * The state of a cluster member.
 * - `voting`: a full member.
 * - `joining`: receiving its first keys.
 * - `leaving`: being decommissioned; its keys are moving to other nodes.
 * - `learning`: may have lost data, and is copying it from other replicas before it votes.
 * - `starting`: catching up on writes that it missed.
 * - `down`: not responding.
 */
export type MemberState = 'voting' | 'joining' | 'leaving' | 'learning' | 'starting' | 'down';

export interface Member {
  readonly id: string;
  /** The node's zone. Absent in a cluster without zones. */
  readonly zone?: string | undefined;
  /** The node's client address, as host:port. */
  readonly address: string;
  /** The node's HTTP address, as host:port. */
  readonly http: string;
  readonly state: MemberState;
  /** Why the node is not voting. Empty if it is voting or down. */
  readonly reason: string;
  /** How much of its data a recovering node has copied from other replicas, from 0 to 1; 0 if it is not reported. */
  readonly learnt: number;
  /** The fraction of all keys that the node stores, from 0 to 1. */
  readonly share: number;
  /** The node's Fulcrum release, such as 0.7.0, or its last known release if it is down. Empty if unknown. */
  readonly release: string;
  /** The highest wire version that the node supports, or 0 if it is down. */
  readonly wireVersion: number;
}

export interface Members {
  /** The replication factor. */
  readonly replicas: number;
  readonly nodes: readonly Member[];
  /** Each zone, and whether the cluster would survive its loss now. Absent in a cluster without zones. */
  readonly zones?: readonly ZoneStatus[] | undefined;
  /** The target of the membership change in progress, or null if there is none. */
  readonly wanted: Membership | null;
  /** The remaining work of the membership change in progress, counted in nodes and replicas to add or remove. */
  readonly left: number;
  /** The highest wire version known to be supported by all members. It rises when a rolling upgrade completes. */
  readonly wireVersion: number;
}

/** Returns the report with the newest membership epoch, or undefined if no node responded. */
export function latestReport(nodes: readonly NodeStatus[]): NodeReport | undefined {
  const reports = nodes.flatMap(({ report }) => report ?? []);
  return reports.toSorted((one, other) => other.members.epoch - one.members.epoch)[0];
}

/** Builds the membership view. `latest` is the newest membership configuration that `nodes` reported. */
export function buildMembersView(nodes: readonly NodeStatus[], latest: MemberReport): Members {
  const { replicas, goal, addresses, zones, placement } = latest;
  const ring = new Ring({ nodes: latest.nodes, replicas, zones, placement });
  const reports = nodes.flatMap(({ report }) => report ?? []);
  const voters = reports.filter(({ members }) => members.phase === 'voting').map(({ node }) => node);
  return {
    replicas: ring.replicas,
    nodes: nodes.map(({ id, address, report }) => ({
      id,
      ...(zones && { zone: zoneOf(zones, id) ?? zoneOf(goal?.zones, id) }),
      address,
      http: addresses[id]?.http ?? '',
      state: stateOf(id, report?.members, latest),
      reason: report?.members.reason ?? '',
      learnt: report?.members.learnt ?? 0,
      share: ring.shareOf(id),
      release: report?.release ?? lastKnownRelease(id, nodes),
      wireVersion: report?.wireVersion ?? 0,
    })),
    ...(zones && { zones: zoneStatuses(latest, voters) }),
    wanted: goal ?? latest.next,
    left: workLeft(layoutOf(latest), rebalanceStepProgress(nodes, latest)),
    wireVersion: Math.min(...reports.map((report) => Math.max(report.commonWireVersion, WIRE_VERSION_MIN))),
  };
}

/**
 * Throws UNAVAILABLE if wiping this node would leave any key without a majority of working replicas (docs/protocol.md
 * rule 18b).
 */
export function checkReplaceable(id: string, nodes: readonly NodeStatus[]): void {
  const ring = new Ring(latestReport(nodes)!.members);
  const others = nodes.filter((node) => node.id !== id);
  const voters = others.filter(({ report }) => report?.members.phase === 'voting').map((node) => node.id);
  if (ring.hasMajorities(id, voters)) return;
  const absent = others.map((node) => node.id).filter((other) => !voters.includes(other));
  const why =
    ring.replicas < 3 ? 'since they have fewer than three replicas' : `until ${absent.join(', ')} can vote again`;
  throw retryableRefusal(
    'UNAVAILABLE',
    `Cannot wipe the disk of ${id}: without it some keys have no majority, ${why}. Nothing was changed. ` +
      'If disks are permanently lost, run: npx fulcrum members --accept-loss',
  );
}

/** Returns the last release that other nodes recorded for an unreachable node. */
function lastKnownRelease(id: string, nodes: readonly NodeStatus[]): string {
  return nodes.map(({ report }) => report?.peerReleases[id]).find(Boolean) ?? '';
}

function stateOf(id: string, own: MemberReport | undefined, { nodes, goal, next }: MemberReport): MemberState {
  if (own === undefined) return 'down';
  if (!nodes.includes(id)) return 'joining';
  if (own.phase !== 'voting') return own.phase === 'asking' || own.phase === 'catching up' ? 'starting' : 'learning';
  return (goal ?? next)?.nodes.includes(id) === false ? 'leaving' : 'voting';
}

function layoutOf({ next, isSettling, ...members }: MemberReport): Layout {
  return { ...members, move: next && { to: next, isSettling } };
}

/** Returns the progress of the current rebalancing step, from 0 to 1, which is that of its slowest target node. */
function rebalanceStepProgress(nodes: readonly NodeStatus[], { epoch, next }: MemberReport): number {
  if (next === null) return 0;
  const moved = next.nodes.map((id) => {
    const own = nodes.find((node) => node.id === id)?.report?.members;
    return own?.epoch === epoch ? own.moved : 0;
  });
  return Math.min(...moved);
}
