/** Merges peers' records into a replica that missed writes or lost data (docs/protocol.md rules 2d and 18d). */
import { compareBallots, isNoBallot, sameBallot, type Ballot, type Micros } from './ballot.js';
import { raiseToFloor, type RecordHeader, type ReplicaRecord } from './register.js';
import type { State } from './state.js';

/** A peer's record without its promised ballot. */
export interface TransferredRecord {
  readonly accepted: Ballot;
  /** Null if and only if nothing was accepted. */
  readonly state: State | null;
  readonly maxOpTime: Micros;
}

export interface StreamedRecord extends TransferredRecord {
  readonly key: string;
}

/** Whether a peer's record has both a state and a ballot, or neither. Any other record must be refused. */
export function isWellFormedRecord({ accepted, state }: TransferredRecord): boolean {
  return (state === null) === isNoBallot(accepted);
}

/** The approximate encoded size of a record's ballot, version and timestamps. */
const RECORD_OVERHEAD_BYTES = 128;

/** Estimates a record's size on the wire. */
export function transferBytes(key: string, { state }: TransferredRecord): number {
  // A UTF-16 code unit takes up to three bytes in UTF-8.
  return 3 * key.length + (state?.size ?? 0) + RECORD_OVERHEAD_BYTES;
}

/**
 * Applies a record of a learner's bulk copy (rule 18h). The learner's floor does not apply: it would reject every
 * record older than the last purged tombstone, and the learner does not vote on the key before it is settled.
 */
export function mergeForCopy(before: ReplicaRecord, copied: TransferredRecord, floor: Ballot): ReplicaRecord {
  const { accepted, state, maxOpTime } = copied;
  if (state === null || !isNoBallot(before.accepted)) return mergeForCatchUp(before, copied, floor);
  return { promised: accepted, accepted, state, maxOpTime };
}

/** Applies a peer's record as a normal accept (rule 2d). The local WAL is intact, so local promises still hold. */
export function mergeForCatchUp(
  before: ReplicaRecord,
  { accepted, state, maxOpTime }: TransferredRecord,
  floor: Ballot,
): ReplicaRecord {
  const record = raiseToFloor(before, floor);
  const latest = Math.max(record.maxOpTime, maxOpTime);
  const isAllowed = compareBallots(accepted, isNoBallot(record.accepted) ? floor : record.accepted) > 0;
  const isNewer = state !== null && isAllowed && compareBallots(accepted, record.promised) >= 0;
  if (isNewer) return { promised: accepted, accepted, state, maxOpTime: latest };
  return latest === record.maxOpTime ? record : { ...record, maxOpTime: latest };
}

/**
 * Replaces a learner's record with the one that the voters agreed on, unless the learner's is newer (rule 18d). The
 * learner's old promises are discarded.
 */
export function mergeForLearner(
  before: ReplicaRecord,
  { accepted, state, maxOpTime }: TransferredRecord,
  floor: Ballot,
): ReplicaRecord {
  const latest = Math.max(before.maxOpTime, maxOpTime);
  const isOwnKept = compareBallots(before.accepted, isNoBallot(accepted) ? floor : accepted) > 0;
  const kept = isOwnKept ? before : { accepted, state };
  return raiseToFloor(
    { promised: kept.accepted, accepted: kept.accepted, state: kept.state, maxOpTime: latest },
    floor,
  );
}

/**
 * Whether the record has a promised ballot or operation timestamp newer than its accepted state. Merkle tree comparison
 * cannot detect either.
 */
export function isAheadOfAcceptedState({ promised, accepted, state, maxOpTime }: RecordHeader): boolean {
  return !sameBallot(promised, accepted) || maxOpTime > (state?.opTimeMax ?? 0);
}
