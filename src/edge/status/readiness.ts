/** What /readyz answers. */
import { majority } from '../../core/level.js';
import type { MemberPhase, Standing } from '../../core/members/standing.js';
import type { NodeState, PeerStats, RepairStats } from '../../core/live/node-stats.js';

export interface NodeReadiness extends NodeIdentity {
  readonly ready: boolean;
  /** Why it is not ready. */
  readonly reason?: string | undefined;
  readonly peers: readonly Pick<PeerStats, 'id' | 'reachable' | 'roundTripMs' | 'clockOffsetMs'>[];
  /** What it takes part in. */
  readonly phase: MemberPhase;
  /** Share of its learning that is done, 0 to 1. */
  readonly learnt: number;
  /** Whether it is new, and has yet to get its first keys. */
  readonly joining: boolean;
  readonly stand: NodeState['stand'];
  readonly repair: RepairReadiness;
}

/** What this node is mending, and what it keeps for others. */
interface RepairReadiness extends Pick<RepairStats, 'treesComplete' | 'keysScanned' | 'progress' | 'mended'> {
  /** Writes kept for nodes that could not be reached, by node. */
  readonly hints: Readonly<{ [node: string]: number }>;
  /** The node that is being compared with now; null: none. */
  readonly comparing: string | null;
  /** Entries that the conflict ledger holds. */
  readonly conflicts: number;
}

/** Who answers. */
export interface NodeIdentity {
  readonly cluster: string;
  readonly node: string;
  readonly pid: number;
  readonly incarnation: string;
}

/** `refusals`: why peers refuse this node. */
export function readinessOf(
  identity: NodeIdentity,
  { ready, standing, members, peers, stand, repair }: NodeState,
  stopping: boolean,
  refusals: ReadonlyMap<string, string>,
): NodeReadiness {
  const { treesComplete, keysScanned, comparing = null, progress, mended, conflictsKept: conflicts } = repair;
  const hints = Object.fromEntries(peers.filter((peer) => peer.hints > 0).map((peer) => [peer.id, peer.hints]));
  return {
    ready: ready && !stopping,
    ...(stopping ? { reason: 'the node is stopping' } : !ready && { reason: unreadyReason(standing, peers, refusals) }),
    ...identity,
    phase: standing.phase,
    learnt: standing.learnt,
    joining: !members.layout.nodes.includes(identity.node) && identity.node in members.layout.addresses,
    peers: peers.map(({ id, reachable, roundTripMs, clockOffsetMs }) => ({
      id,
      reachable,
      roundTripMs,
      clockOffsetMs,
    })),
    stand,
    repair: { hints, treesComplete, keysScanned, comparing, progress, mended, conflicts },
  };
}

function unreadyReason(
  { reason }: Standing,
  peers: readonly PeerStats[],
  refusals: ReadonlyMap<string, string>,
): string {
  const nodes = peers.length + 1;
  const reached = peers.filter(({ reachable }) => reachable).length + 1;
  const why = [...refusals].map(([peer, refusal]) => `. ${peer}: ${refusal}`).join('');
  if (reason !== '' && refusals.size === 0) return reason;
  return `${reached} of ${nodes} nodes reached, itself included; ${majority(nodes)} are needed${why}`;
}
