/**
 * Checks read-your-writes and monotonic reads for one key (Terry et al., "Session guarantees for weakly consistent
 * replicated data", 1994).
 *
 * Records are compared by accepted ballot, because a last-writer-wins write that took the slow path has a version older
 * than its ballot. A higher ballot is not enough, though: an identity round can commit an older version above a write
 * that only a minority held. The record must also have the seen version, a version created later, or the seen version
 * in its window. Otherwise it counts as behind, which may cause a needless wait but never a stale read.
 */
import { compareBallots, isNoBallot, type Ballot } from '../register/ballot.js';
import type { ReplicaRecord } from '../register/register.js';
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
  if (state === null || isNoBallot(accepted)) return false;
  const order = compareBallots(accepted, seen.accepted);
  if (order <= 0) return order === 0;
  const { version } = seen;
  if (sameVersion(version, NO_VERSION) || sameVersion(state.version, version)) return true;
  return isCreatedAfterBallot(state.version, seen.accepted) || state.window.names(version);
}

/**
 * Whether the version was certainly created after the ballot. Returns false for two processes in the same microsecond,
 * because a version lacks the node id that breaks the tie.
 */
export function isCreatedAfterBallot(version: Version, ballot: Ballot): boolean {
  if (version.time !== ballot.time) return version.time > ballot.time;
  return version.incarnation === ballot.incarnation && version.sub > ballot.sub;
}
