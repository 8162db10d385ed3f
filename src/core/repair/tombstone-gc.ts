/**
 * Tombstone garbage collection (docs/protocol.md rule 17). A tombstone is purged once all replicas hold it and the
 * grace period has passed. The node remembers the highest purged ballot (the ballot floor), so that a delayed write
 * cannot resurrect the key.
 */
import { BALLOT_SUB_MAX, isNoBallot, maxBallot, sameBallot, type Ballot, type Micros } from '../register/ballot.js';
import { highestBallotOf, type ReplicaRecord } from '../register/register.js';
import type { Inspection } from './repair-message.js';

export function inspect({ promised, accepted, state, maxOpTime }: ReplicaRecord): Inspection {
  return { promised, accepted, isTombstone: state?.hasValue === false && state.intent === null, maxOpTime };
}

/** Returns the ballot to purge if all `count` replicas hold the same tombstone and it is older than `before`. */
export function findPurgeableBallot(
  replicas: readonly Inspection[],
  count: number,
  before: Micros,
): Ballot | undefined {
  const [first] = replicas;
  if (first === undefined || replicas.length < count || !isRemovable(first, before)) return undefined;
  const agree = replicas.every((one) => sameBallot(one.accepted, first.accepted) && isExpendable(one, before));
  return agree ? first.accepted : undefined;
}

/**
 * Returns the ballot up to which writes must be rejected once this tombstone is purged, or undefined if the record has
 * changed or cannot be purged yet.
 */
export function floorAfterPurge(record: ReplicaRecord, accepted: Ballot, before: Micros): Ballot | undefined {
  if (!sameBallot(record.accepted, accepted) || !isRemovable(inspect(record), before)) return undefined;
  const top = highestBallotOf(record);
  // The returned cutoff ballot must also cover the key's operation timestamps, or an old retry could be applied again
  // after the purge (scenario D12).
  return record.maxOpTime > top.time ? { ...top, time: record.maxOpTime, sub: BALLOT_SUB_MAX } : top;
}

function isRemovable(record: Inspection, before: Micros): boolean {
  return isExpendable(record, before) && !isNoBallot(maxBallot(record.promised, record.accepted));
}

/** Whether a replica has only an old tombstone, only an old promise, or no record. */
function isExpendable({ promised, accepted, isTombstone, maxOpTime }: Inspection, before: Micros): boolean {
  return (isTombstone || isNoBallot(accepted)) && maxBallot(promised, accepted).time < before && maxOpTime < before;
}
