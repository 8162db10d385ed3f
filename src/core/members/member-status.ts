/**
 * A node's phase on the way to voting (docs/protocol.md rules 2 and 18):
 *
 * - `asking`: checking its WAL position with its peers.
 * - `catching up`: fetching the writes that it missed.
 * - `in doubt`: it may have lost data, and waits for enough voters to recover from.
 * - `learning`: recovering its data from the voters.
 * - `voting`: fully in service.
 */
export type MemberPhase = 'asking' | 'catching up' | 'in doubt' | 'learning' | 'voting';

export interface MemberStatus {
  readonly phase: MemberPhase;
  /** A human-readable reason why the node does not vote; empty for a voter. */
  readonly reason: string;
  /** Catch-up progress, from 0 to 1. */
  readonly learnt: number;
}

/** The details used to explain why a node does not vote yet. */
interface StatusDetails {
  /** Nodes that have not answered yet. */
  readonly silent: readonly string[];
  /** Whether the node has no data from an earlier start. */
  readonly isFirstStart: boolean;
  /** The evidence that the node may have lost data. */
  readonly lossEvidence: string;
  /**
   * The number of peers whose data this node has compared with its own. A comparison in progress counts as a fraction.
   */
  readonly compared: number;
  readonly peers: number;
  /** The estimated time left in the bulk copy from the current peer. */
  readonly remainingMs?: number | undefined;
}

export function memberStatusOf(phase: MemberPhase, details: StatusDetails): MemberStatus {
  const learnt = phase === 'voting' ? 1 : Math.min(1, details.compared / Math.max(1, details.peers));
  return { phase, reason: reasonOf(phase, details, learnt), learnt };
}

/** Explains why a node in this phase does not vote. Returns '' for a voter. */
function reasonOf(phase: MemberPhase, details: StatusDetails, learnt: number): string {
  const { silent, isFirstStart, lossEvidence, remainingMs } = details;
  const names = silent.join(', ');
  switch (phase) {
    case 'voting':
      return '';
    case 'asking':
      return `the node is waiting for ${names || 'its peers'}${isFirstStart ? ', because a first start needs every member' : ' to verify its write-ahead log'}`;
    case 'catching up':
      return 'the node is catching up on missed writes';
    case 'in doubt':
      return `the node may have lost data (${lossEvidence}), and too few voters are available to recover from; unreachable: ${names || 'none'}`;
    case 'learning':
      return `the node may have lost data (${lossEvidence}) and is recovering from its peers: ${Math.floor(learnt * 100)} % compared${timeLeft(remainingMs)}`;
  }
}

function timeLeft(remainingMs: number | undefined): string {
  if (remainingMs === undefined) return '';
  const seconds = Math.ceil(remainingMs / 1_000);
  return `, about ${seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`} of copying left`;
}
