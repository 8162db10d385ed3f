/** Entries of the conflict ledger, which records writes that were discarded in favour of a concurrent write. */
import type { Ballot, Micros } from '../register/ballot.js';
import type { AcceptedState } from './conflicts.js';
import { CONFLICT_LIFETIME_MS, CONFLICT_VALUE_BYTES_MAX } from '../defaults.js';
import type { ValueEncoding } from '../register/state.js';
import { formatVersion, type Version } from '../register/version.js';

/** One of the two writes of a conflict. */
export interface ConflictSide {
  readonly version: Version;
  readonly ballot: Ballot;
  readonly encoding: ValueEncoding;
  /** The value, truncated to CONFLICT_VALUE_BYTES_MAX; null for a delete. */
  readonly value: Uint8Array | null;
  /** The value's length before truncation. */
  readonly valueBytes: number;
}

export interface Conflict {
  readonly key: string;
  readonly discarded: ConflictSide;
  readonly winner: ConflictSide;
  /** False if the winner may have been an ordinary overwrite of the discarded write. */
  readonly certain: boolean;
  /** The nodes that held the discarded write. */
  readonly heldBy: readonly string[];
  /** When the conflict was first detected, on the detecting node's clock. */
  readonly seenAt: Micros;
}

interface ObservedConflict {
  readonly key: string;
  readonly loser: AcceptedState;
  readonly winner: AcceptedState;
  readonly certain: boolean;
  readonly node: string;
  readonly now: Micros;
}

export function conflictOf({ key, loser, winner, certain, node, now }: ObservedConflict): Conflict {
  return {
    key,
    discarded: toConflictSide(loser),
    winner: toConflictSide(winner),
    certain,
    heldBy: [node],
    seenAt: now,
  };
}

/** Returns the ledger key of a discarded write. It is the same on every node, so duplicate reports can be merged. */
export function conflictName(key: string, discarded: Version): string {
  return `${key}\n${formatVersion(discarded)}`;
}

export function mergeConflicts(a: Conflict, b: Conflict): Conflict {
  return a.seenAt <= b.seenAt ? mergeReports(a, b) : mergeReports(b, a);
}

/** Merges a later report of a conflict into the first, keeping all holders and the more certain verdict. */
export function mergeReports<Report extends Pick<Conflict, 'certain' | 'heldBy'> & { readonly winner: object }>(
  first: Report,
  second: Report,
): Report {
  const moreCertain = second.certain && !first.certain ? second : first;
  return {
    ...first,
    winner: moreCertain.winner,
    certain: moreCertain.certain,
    heldBy: [...new Set([...first.heldBy, ...second.heldBy])].sort(),
  };
}

export function isOutdated(conflict: Conflict, now: Micros): boolean {
  return conflict.seenAt + CONFLICT_LIFETIME_MS * 1_000 <= now;
}

function toConflictSide({ ballot, state: { version, encoding, value } }: AcceptedState): ConflictSide {
  const kept = value === null ? null : value.slice(0, CONFLICT_VALUE_BYTES_MAX);
  return { version, ballot, encoding, value: kept, valueBytes: value?.length ?? 0 };
}
