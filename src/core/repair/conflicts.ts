/**
 * Conflict detection: decides whether a replaced write (the loser) belongs in the conflict ledger.
 *
 * There is no conflict if the winner's coordinator had seen the loser. There is one if the winner was written without
 * it, as on the other side of a partition. A replica uses this evidence (rule numbers refer to docs/protocol.md):
 *
 * - The operation window. An operation newer than the winner's `windowFloor` and absent from its window was never
 *   applied in the winner's history (rules 7 and 14). An older one may have been evicted.
 * - The `base` ballot. A last-writer-wins (LWW) state has no history (rule 11), but its message may say what its
 *   coordinator held.
 * - Consensus. A state prepared above a chosen ballot descends from it unless an LWW state intervened, and adopting
 *   that state raises `windowFloor`. A floor below the loser's version thus proves that no acknowledged consensus
 *   write was lost. A proposal that was never chosen may still be the only trace of an LWW write, so its window is
 *   checked too.
 * - Owner ballots. Ballots that differ only in `sub` build on each other (rule 6).
 * - Repair watermarks. A write that all other replicas have held (`settledUntil`) was visible to later writers.
 *
 * A write is listed unless this evidence clears it. The one exception is an LWW winner that comes directly from its
 * coordinator and is within CONCURRENT_WITHIN_MS of the loser, since clocks cannot order the two.
 *
 * `possible` means that the winner may have seen the loser, and `certain` that it did not. Both may include writes that
 * ended in OUTCOME_UNKNOWN, or that were already overwritten on their own side of the partition.
 */
import { isEarlierBallot, sameBallot, sameProcess, type Ballot, type Micros } from '../register/ballot.js';
import { CONCURRENT_WITHIN_MS } from '../defaults.js';
import type { WindowEntry } from '../register/outcome-entry.js';
import type { State } from '../register/state.js';
import { NO_VERSION, sameVersion } from '../register/version.js';

/** A state with its accepted ballot. */
export interface AcceptedState {
  readonly ballot: Ballot;
  readonly state: State;
}

export interface ConflictEvidence {
  /** The repair watermark: every local write up to this time has reached, or been replaced on, all other replicas. */
  readonly settledUntil: Micros;
  /**
   * The key's ballot on the node that coordinated the winning write, just before that write: NO_BALLOT if none, null if
   * unknown.
   */
  readonly base: Ballot | null;
  /** True if the winning write came directly from its coordinator, not through repair or hinted handoff. */
  readonly isLive: boolean;
}

/** `superseded` is an ordinary overwrite. The other two values are recorded as conflicts. */
export type ConflictVerdict = 'superseded' | 'certain' | 'possible';

/**
 * Classifies a write that lost to a higher ballot. Also used for an LWW write that arrives after a newer one, with
 * `settledUntil` 0 and `base` null.
 */
export function classifyOverwrite(
  loser: AcceptedState,
  winner: AcceptedState,
  evidence: ConflictEvidence,
): ConflictVerdict {
  if (sameVersion(loser.state.version, NO_VERSION)) return 'superseded';
  // Check ballots first: they decide nearly every case, and decoding the operation histories is expensive.
  if (isSuccessor(loser.ballot, winner.ballot) || loser.ballot.time <= evidence.settledUntil) return 'superseded';
  if (evidence.base !== null && isInChain(loser.ballot, evidence.base)) return 'superseded';
  const written = currentValueEntry(loser.state);
  if (hasSeenVersion(winner.state, loser.state)) return 'superseded';
  // There is no conflict if the winning state includes a retry of the losing write, unless an earlier last-writer-wins
  // write would be lost with the loser.
  if (written !== undefined && hasSeenOperation(winner.state, written) && !buildsOnLostWrite(loser.state, winner.state))
    return 'superseded';
  return winner.state.blind
    ? classifyLwwOverwrite(loser, winner, written, evidence)
    : classifyConsensusOverwrite(loser, winner.state, written);
}

function classifyLwwOverwrite(
  loser: AcceptedState,
  winner: AcceptedState,
  written: WindowEntry | undefined,
  { base, isLive }: ConflictEvidence,
): ConflictVerdict {
  if (isLive && Math.abs(winner.ballot.time - writtenAt(loser.state, written)) <= CONCURRENT_WITHIN_MS * 1_000)
    return 'superseded';
  // The conflict is certain if the winning write was based on a state from before the losing write was created. Use the
  // loser's version for this, because repair may have raised its ballot since.
  return base !== null && isEarlierBallot(base, loser.state.version) ? 'certain' : 'possible';
}

/** Returns when the state's value was written. The ballot cannot tell, because repair may have raised it. */
export function writtenAt(state: State, written = currentValueEntry(state)): Micros {
  return Math.max(state.version.time, written?.opTime ?? 0);
}

function classifyConsensusOverwrite(
  loser: AcceptedState,
  winner: State,
  written: WindowEntry | undefined,
): ConflictVerdict {
  if (!mayHaveSkippedConsensus(loser.state, written))
    return winner.windowFloor < loser.state.version.time && !buildsOnLostWrite(loser.state, winner)
      ? 'superseded'
      : 'possible';
  return written !== undefined && written.opTime > winner.windowFloor ? 'certain' : 'possible';
}

/** Whether the state's recent operations include a last-writer-wins write that the winning state has no record of. */
function buildsOnLostWrite({ window }: State, winner: State): boolean {
  return window.entries().some((entry) => entry.applied && isLwwEntry(entry) && !hasSeenOperation(winner, entry));
}

/** Returns the deduplication entry of the operation that wrote the current value, unless it was evicted. */
function currentValueEntry(state: State): WindowEntry | undefined {
  return state.window.entries().findLast(({ applied, version }) => applied && sameVersion(version, state.version));
}

/** Whether the other state's version is the winning state's current version or appears in its recent operations. */
function hasSeenVersion(winner: State, { version }: State): boolean {
  return sameVersion(winner.version, version) || winner.window.names(version);
}

/** Whether the state's recent operations include the entry's version or another attempt of the entry's operation. */
function hasSeenOperation({ window }: State, { version, opTime, opIncarnation }: WindowEntry): boolean {
  return window.names(version) || window.find({ time: opTime, incarnation: opIncarnation }) !== undefined;
}

/** Whether ballot `after` equals `before`, or is a later ballot derived from the same prepare round. */
export function isInChain(before: Ballot, after: Ballot): boolean {
  return sameBallot(before, after) || isSuccessor(before, after);
}

function isSuccessor(before: Ballot, after: Ballot): boolean {
  return before.time === after.time && sameProcess(before, after) && before.sub < after.sub;
}

/** Whether the write may have been acknowledged without consensus, as an LWW write is. */
function mayHaveSkippedConsensus(state: State, written: WindowEntry | undefined): boolean {
  if (state.blind || state.lww || written === undefined) return true;
  return isLwwEntry(written);
}

/** Whether the entry's version equals its operation id, which identifies an LWW write. */
function isLwwEntry({ version, opTime, opIncarnation }: WindowEntry): boolean {
  return version.time === opTime && version.incarnation === opIncarnation;
}
