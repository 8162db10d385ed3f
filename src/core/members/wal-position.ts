import type { Invariant } from '../invariants.js';

/**
 * A position in a node's write-ahead log (docs/protocol.md rule 2). If a peer has seen a higher position than the node
 * finds on disk at startup, the node has lost promises and must not vote.
 */
export interface WalPosition {
  /** The random id of the WAL. */
  readonly log: string;
  /** Every entry up to this one is synced. */
  readonly position: number;
}

/** A peer's write-ahead log position, with the random id (incarnation) of the peer process that reported it. */
export interface ReportedWalPosition extends WalPosition {
  readonly incarnation: string;
}

/** Returns the invariant that replacing the recorded position of a peer would violate, if any. */
export function peerPositionViolation(before: WalPosition | undefined, after: WalPosition): Invariant | undefined {
  return before?.log === after.log && after.position < before.position ? 'peer-position-never-decreases' : undefined;
}

/** Compares the WAL found at startup with the position that `peer` last saw. Returns a message if data was lost. */
export function dataLossEvidence(found: WalPosition, peer: string, heard: WalPosition): string | undefined {
  if (found.log !== heard.log) return `node ${peer} last saw this node with a different disk`;
  if (found.position >= heard.position) return undefined;
  return `this node's write-ahead log ended at entry ${found.position} at startup, but node ${peer} had seen entry ${heard.position}`;
}
