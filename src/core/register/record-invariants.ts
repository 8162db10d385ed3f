/**
 * The invariants of a record change (docs/protocol.md invariants 1, 2 and 10). They compare the new record with the old
 * one and assume nothing about the old one, so no stored record can violate them. They run on every write, and allocate
 * nothing.
 */
import type { Invariant } from '../invariants.js';
import { compareBallots, isNoBallot, type Ballot } from './ballot.js';
import type { ReplicaRecord } from './register.js';

/**
 * Why a record is replaced:
 * - `vote`: a promise or an accept, including owner writes, repair and startup catch-up (rules 2d and 4 to 6).
 * - `learn`: a copy to a learner, which discards its promises and may ignore its floor (rules 18d and 18h).
 * - `purge`: tombstone collection (rule 17).
 * - `drop`: the removal of a key that has moved to other nodes (rule 18e).
 */
export type ChangeCause = 'vote' | 'learn' | 'purge' | 'drop';

/** Returns the invariant that replacing `before` would violate, if any. `floor` is the floor after the change. */
export function recordViolation(
  cause: ChangeCause,
  before: ReplicaRecord,
  after: ReplicaRecord,
  floor: Ballot,
): Invariant | undefined {
  if ((after.state === null) !== isNoBallot(after.accepted)) return 'state-has-ballot';
  switch (cause) {
    case 'vote':
      return voteViolation(before, after, floor);
    case 'learn':
      return learnViolation(before, after, floor);
    case 'purge':
      return purgeViolation(before, floor);
    case 'drop':
      return undefined;
  }
}

export function floorViolation(before: Ballot, after: Ballot): Invariant | undefined {
  return compareBallots(after, before) < 0 ? 'floor-never-decreases' : undefined;
}

function voteViolation(before: ReplicaRecord, after: ReplicaRecord, floor: Ballot): Invariant | undefined {
  const advance = compareBallots(after.accepted, before.accepted);
  if (advance < 0) return 'accepted-never-decreases';
  if (advance > 0 && isNoBallot(before.accepted) && compareBallots(after.accepted, floor) <= 0)
    return 'accept-exceeds-floor';
  if (advance > 0 && compareBallots(after.accepted, before.promised) < 0) return 'accept-keeps-promise';
  // A vote that keeps the ballot reuses the state object, so no bytes need comparing.
  if (advance === 0 && after.state !== before.state && before.state?.isDamaged !== true) return 'one-state-per-ballot';
  if (compareBallots(after.promised, before.promised) < 0) return 'promised-never-decreases';
  return after.maxOpTime < before.maxOpTime ? 'max-op-time-never-decreases' : undefined;
}

function learnViolation(before: ReplicaRecord, after: ReplicaRecord, floor: Ballot): Invariant | undefined {
  // A learner deletes a record that the voters have purged, and its floor then stands for that record.
  const kept = isNoBallot(after.accepted) ? floor : after.accepted;
  return compareBallots(kept, before.accepted) < 0 ? 'accepted-never-decreases' : undefined;
}

function purgeViolation({ promised, accepted, state, maxOpTime }: ReplicaRecord, floor: Ballot): Invariant | undefined {
  if (state !== null && (state.hasValue || state.intent !== null)) return 'purge-removes-only-tombstones';
  const exceedsFloor =
    compareBallots(promised, floor) > 0 || compareBallots(accepted, floor) > 0 || maxOpTime > floor.time;
  return exceedsFloor ? 'floor-covers-purged-record' : undefined;
}

/** Describes a record for the log, without its value. */
export function recordLogFields({ promised, accepted, state, maxOpTime }: ReplicaRecord): object {
  return { promised, accepted, hasState: state !== null, maxOpTime };
}
