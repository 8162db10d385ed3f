/**
 * The CASPaxos acceptor for one key (docs/protocol.md rules 1, 4 and 5). Records are immutable: each function returns
 * the next record, which the caller must sync to disk before replying (rule 3).
 */
import {
  compareBallots,
  isNoBallot,
  isWellFormedBallot,
  maxBallot,
  NO_BALLOT,
  sameBallot,
  type Ballot,
  type Micros,
} from './ballot.js';
import { sameState, type State } from './state.js';
import { sameVersion } from './version.js';

/**
 * A replica's Paxos state for one key. The field comments name invariants, which the node asserts whenever it replaces
 * a record (record-invariants.ts).
 */
export interface ReplicaRecord {
  /**
   * The highest promised ballot. On a voter, this ballot never decreases (`promised-never-decreases`), and no lower
   * ballot is accepted (`accept-keeps-promise`).
   */
  readonly promised: Ballot;
  /**
   * The ballot of the accepted state, which never decreases while the record exists (`accepted-never-decreases`). The
   * first ballot that a voter accepts must exceed its ballot floor (`accept-exceeds-floor`).
   */
  readonly accepted: Ballot;
  /**
   * Null if and only if nothing was accepted (`state-has-ballot`). On a voter, it changes only with `accepted`, or from
   * damaged to intact (`one-state-per-ballot`). A value or an intent is never purged (`purge-removes-only-tombstones`).
   */
  readonly state: State | null;
  /**
   * An upper bound on the timestamps of all operations that this replica has ever accepted for the key. On a voter, it
   * never decreases (`max-op-time-never-decreases`).
   */
  readonly maxOpTime: Micros;
}

/** The part of a record that a store can read without the value. It does not tell whether the value is intact. */
export interface RecordHeader extends Omit<ReplicaRecord, 'state'> {
  /** `valueLength` is an upper bound, which may include the rest of the content. */
  readonly state: Pick<
    State,
    'version' | 'hasValue' | 'hasPendingWrite' | 'expiresAt' | 'isExpired' | 'sweepAt' | 'opTimeMax' | 'valueLength'
  > | null;
}

/** The acceptor's inputs other than the record. */
export interface ReplicaContext {
  /** The replica's time, which is read only when needed. */
  readonly now: Micros;
  /** The maximum clock skew (D in rule 1). */
  readonly clockBound: Micros;
  /**
   * An upper bound on the ballots of all purged tombstones. A key with no state rejects ballots up to it, so deleted
   * values cannot return (rule 17).
   */
  readonly floor: Ballot;
}

/** How far a new ballot may exceed an existing one without being checked against the clock. */
export const BALLOT_STEP_MAX_MICROS: Micros = 1_000;

/**
 * Justifies a ballot far ahead of a replica's clock: another replica already holds such a ballot (rule 1). Without
 * this, a key once written with a fast clock would be unwritable whenever the majority needs a replica that missed that
 * write (scenario D26).
 */
export interface SkewEvidence {
  /** A ballot that another replica has promised or accepted. */
  readonly above: Ballot;
  /**
   * The coordinator's current time. If it is too far ahead of the replica's, the replica makes no exception to its
   * clock skew check.
   */
  readonly clock: Micros;
}

export interface Nack {
  readonly kind: 'nack';
  readonly promised: Ballot;
  readonly accepted: Ballot;
}

export interface ClockSkew {
  readonly kind: 'skew';
  /** The replica's clock. */
  readonly clock: Micros;
}

/** A protocol violation: a malformed ballot, or two states under one ballot. The record is unchanged. */
export interface Alarm {
  readonly kind: 'alarm';
  readonly reason: string;
}

interface RecordChanged {
  readonly kind: 'changed';
  readonly record: ReplicaRecord;
}

/** A duplicate accept. Nothing is written, but the reply must wait until the original is durable. */
interface RecordUnchanged {
  readonly kind: 'unchanged';
}

/** Returns the initial record of a key that is not stored. */
export function emptyRecord(floor: Ballot): ReplicaRecord {
  return { promised: floor, accepted: NO_BALLOT, state: null, maxOpTime: floor.time };
}

/**
 * Raises an empty record's promise to `floor`, the highest ballot of any purged tombstone, so that a delayed write
 * cannot restore a deleted key.
 */
export function raiseToFloor(record: ReplicaRecord, floor: Ballot): ReplicaRecord {
  if (!isNoBallot(record.accepted) || isNoBallot(floor)) return record;
  return {
    ...record,
    promised: maxBallot(record.promised, floor),
    maxOpTime: Math.max(record.maxOpTime, floor.time),
  };
}

/** Promises `ballot` if it is higher than every ballot in the record (rule 4). */
export function prepare(
  before: ReplicaRecord,
  ballot: Ballot,
  context: ReplicaContext,
  skewEvidence?: SkewEvidence,
): RecordChanged | Nack | ClockSkew | Alarm {
  const record = raiseToFloor(before, context.floor);
  const refusal = refuseBallot(record, ballot, context, skewEvidence);
  if (refusal !== null) return refusal;
  if (compareBallots(ballot, highestBallotOf(record)) <= 0) return nack(record);
  return { kind: 'changed', record: { ...record, promised: ballot } };
}

/** Accepts `state` unless a higher ballot was promised or accepted (rule 5). */
export function accept(
  before: ReplicaRecord,
  ballot: Ballot,
  state: State,
  context: ReplicaContext,
  skewEvidence?: SkewEvidence,
): RecordChanged | RecordUnchanged | Nack | ClockSkew | Alarm {
  const record = raiseToFloor(before, context.floor);
  if (record.state !== null && sameBallot(ballot, record.accepted)) return acceptAgain(record, record.state, state);
  const refusal = refuseBallot(record, ballot, context, skewEvidence);
  if (refusal !== null) return refusal;
  if (
    compareBallots(ballot, record.promised) < 0 ||
    compareBallots(ballot, record.accepted) < 0 ||
    isBelowFloor(record, ballot, context.floor)
  ) {
    return nack(record);
  }
  const maxOpTime = Math.max(record.maxOpTime, state.opTimeMax);
  return { kind: 'changed', record: { promised: ballot, accepted: ballot, state, maxOpTime } };
}

/**
 * Handles an accept of the ballot that the record has. It restores a damaged state, and keeps the promise (rule 28c).
 */
function acceptAgain(record: ReplicaRecord, held: State, state: State): RecordChanged | RecordUnchanged | Alarm {
  if (!(held.isDamaged ? sameVersion(held.version, state.version) : sameState(held, state)))
    return { kind: 'alarm', reason: 'protocol violation: two different states of one key have the same ballot' };
  return held.isDamaged ? { kind: 'changed', record: { ...record, state } } : { kind: 'unchanged' };
}

/** The largest ballot this record has promised or accepted. */
export function highestBallotOf(record: ReplicaRecord): Ballot {
  return maxBallot(record.promised, record.accepted);
}

/**
 * Returns the evidence that replicas need to allow a ballot ahead of their clocks: the existing ballot `above`. Returns
 * undefined if `above` is not in the future.
 */
export function skewEvidenceOf(above: Ballot, clock: Micros): SkewEvidence | undefined {
  return above.time > clock ? { above, clock } : undefined;
}

/**
 * Rejects a ballot that is malformed or too far ahead of the replica's clock (rule 1). A ballot just above an existing
 * one is allowed; otherwise a key written with a fast clock would be unwritable until real time caught up.
 */
function refuseBallot(
  record: ReplicaRecord,
  ballot: Ballot,
  context: ReplicaContext,
  skewEvidence: SkewEvidence | undefined,
): ClockSkew | Alarm | null {
  if (!isWellFormedBallot(ballot)) return { kind: 'alarm', reason: 'malformed ballot' };
  if (ballot.time <= highestBallotOf(record).time + BALLOT_STEP_MAX_MICROS) return null;
  const clock = context.now;
  const latest = clock + context.clockBound;
  return ballot.time <= latest || isJustifiedByEvidence(ballot, skewEvidence, latest) ? null : { kind: 'skew', clock };
}

/**
 * Whether a future ballot is allowed because it only just exceeds one that another replica holds. `latest` is the local
 * time plus the maximum skew.
 */
function isJustifiedByEvidence(ballot: Ballot, skewEvidence: SkewEvidence | undefined, latest: Micros): boolean {
  return (
    skewEvidence !== undefined &&
    skewEvidence.clock <= latest &&
    ballot.time <= skewEvidence.above.time + BALLOT_STEP_MAX_MICROS
  );
}

function isBelowFloor(record: ReplicaRecord, ballot: Ballot, floor: Ballot): boolean {
  return isNoBallot(record.accepted) && compareBallots(ballot, floor) <= 0;
}

function nack({ promised, accepted }: ReplicaRecord): Nack {
  return { kind: 'nack', promised, accepted };
}
