/**
 * Checks read-your-writes and monotonic reads for one key (Terry et al., "Session guarantees for weakly consistent
 * replicated data", 1994).
 *
 * Records are compared by accepted ballot, because a last-writer-wins write that took the slow path has a version older
 * than its ballot. A higher ballot is not enough, though: an identity round can commit an older version above a write
 * that only a minority held. The record must also have the seen version, a version created later, or the seen version
 * in its window. Otherwise it counts as behind, which may cause a needless wait but never a stale read.
 *
 * Under PC/EC, the version of a write at ONE can be later than its ballot (docs/protocol.md rule 33). Such writes are
 * ordered by operation time, and the seen ballot is only a lower bound.
 */
import { OPERATION_LIFETIME_MS } from '../defaults.js';
import { buildsOn, compareBallots, isNoBallot, type Ballot } from '../register/ballot.js';
import type { ReplicaRecord } from '../register/register.js';
import type { State } from '../register/state.js';
import { NO_VERSION, sameVersion, type Version } from '../register/version.js';

export interface SeenState {
  /** The accepted ballot of the state that the session saw. */
  readonly accepted: Ballot;
  /** The version that the session saw; NO_VERSION if the reply had none. */
  readonly version: Version;
  /** Whether the key had no value. Not sent to Fulcrum nodes. */
  readonly absent?: boolean;
}

/** Whether the record is at least as recent as the state that the session saw. */
export function satisfiesSession(
  { accepted, state }: Pick<ReplicaRecord, 'accepted' | 'state'>,
  seen: SeenState,
): boolean {
  if (state === null || isNoBallot(accepted) || compareBallots(accepted, seen.accepted) < 0) return false;
  const { version } = seen;
  if (sameVersion(version, NO_VERSION) || sameVersion(state.version, version) || state.window.names(version))
    return true;
  if (version.time > seen.accepted.time) return followsWriteAtOne(state, seen);
  if (buildsOn(accepted, seen.accepted)) return true;
  return isCreatedAfterBallot(state.version, seen.accepted) && !mayPrecede(state, accepted, version);
}

/** Whether the value has replaced or superseded a write at ONE that the window does not name. */
function followsWriteAtOne(state: State, { accepted, version }: SeenState): boolean {
  if (version.time > state.windowFloor) return state.window.hasAppliedAfter(version, Infinity);
  // The write can no longer be applied, so it is enough that the value has changed.
  return state.version.time > version.time || (state.version.sub > 0 && isCreatedAfterBallot(state.version, accepted));
}

/** Whether the value is from a write at ONE that an earlier chain may have applied before a write that it has lost. */
function mayPrecede(state: State, accepted: Ballot, lost: Version): boolean {
  if (state.lww || state.version.time > accepted.time || state.window.find(state.version) === undefined) return false;
  return state.windowFloor < lost.time - OPERATION_LIFETIME_MS * 1_000;
}

/**
 * Whether the version was certainly created after the ballot. Returns false for two processes in the same microsecond,
 * because a version lacks the node id that breaks the tie.
 */
export function isCreatedAfterBallot(version: Version, ballot: Ballot): boolean {
  if (version.time !== ballot.time) return version.time > ballot.time;
  return version.incarnation === ballot.incarnation && version.sub > ballot.sub;
}
