/**
 * The owner path: a consensus write in one round trip (docs/protocol.md rule 6). The owner sends the operation and its
 * parent ballot, and each replica that holds the parent computes the new state. Other replicas are sent the full state.
 */
import {
  BALLOT_SUB_MAX,
  buildsOn,
  compareBallots,
  sameProcess,
  successor,
  type Ballot,
  type Micros,
  type ProcessId,
} from './ballot.js';
import { applyOperations, type DecidedOutcome } from './mutation.js';
import type { OutcomeLookup } from './op-history.js';
import type { Operation } from './operation.js';
import { highestBallotOf, type ReplicaRecord } from './register.js';
import type { State } from './state.js';
import type { Version } from './version.js';
import type { RetainedOutcomes } from './retained-outcomes.js';

/** The inputs that replicas need to compute the same state as the coordinator. Sent once per batch of writes. */
export interface OwnerWriteContext {
  /** The coordinator's current time, used to expire values and deduplication entries. */
  readonly now: Micros;
  /** The maximum number of operations remembered per key to deduplicate retries (rule 13). */
  readonly windowSize: number;
  /** How long an operation is remembered to deduplicate retries (rule 14). */
  readonly lifetime: Micros;
}

/**
 * Asks a replica to apply the operation to the state accepted under `parent`, and accept the result under the next
 * ballot.
 */
export interface OwnerWriteMessage {
  readonly kind: 'ownerWrite';
  readonly key: string;
  readonly parent: Ballot;
  readonly operation: Operation;
  /**
   * The ascending indexes of the retained outcomes that the write drops (rule 20h). Absent if the owner retains no
   * outcomes. Such an owner does not report which operations have an idempotency key, so the replica stops retaining
   * outcomes too (rule 20i).
   */
  readonly dropped?: readonly number[] | undefined;
}

export const NOTHING_DROPPED: readonly number[] = [];

/** The history that a replica assumes for an owner's write: the owner has found that it is no duplicate (rule 14b). */
export const CHECKED_BY_OWNER: OutcomeLookup = { floor: 0, find: () => undefined };

export interface RetentionPolicy {
  /** Returns the ascending indexes of the outcomes that their idempotency records no longer need. */
  droppable(key: string, retained: RetainedOutcomes): readonly number[];
}

export interface AppliedOwnerWrite {
  readonly record: ReplicaRecord & { readonly state: State };
  readonly outcome: DecidedOutcome;
}

export interface OwnerWriteOptions {
  readonly self: ProcessId;
  readonly operation: Operation;
  /** The latest ballot that the caller's session has seen for the key. The write's ballot must be higher. */
  readonly above?: Ballot | undefined;
  /** The ballot of an earlier owner write that awaits a majority. The new write must build on it (rule 6f). */
  readonly uncommitted?: Ballot | undefined;
  /** Whether a new value needs a recent ballot (rule 24a). */
  readonly ordersByTime?: boolean;
  readonly retention?: RetentionPolicy;
}

/** Returns the ballot under which this process may skip the prepare round, or undefined if it may not (rule 6a). */
export function ownerBallot(
  record: ReplicaRecord,
  { self, operation, above, uncommitted, ordersByTime }: OwnerWriteOptions,
): Ballot | undefined {
  const { state, accepted } = record;
  if (state === null || state.blind || state.owner === null || !sameProcess(state.owner, self)) return undefined;
  if (above !== undefined && compareBallots(accepted, above) < 0) return undefined;
  if (uncommitted !== undefined && !buildsOn(accepted, uncommitted)) return undefined;
  const ballot = nextBallot(record);
  if (ballot === undefined) return undefined;
  // This write may also be sent as last-writer-wins, with its id as the ballot. Require a higher ballot here, or that
  // copy could apply it again.
  const mayBeBlind = operation.form === 'blind' || (operation.form === 'lww' && ordersByTime !== false);
  return mayBeBlind && compareBallots(ballot, operation.id) <= 0 ? undefined : ballot;
}

/**
 * Applies an owner's operation to the record (rules 5 and 6b). Returns undefined if the next ballot cannot be accepted,
 * or if the operation is a duplicate, too old or blocked; the caller must then handle it separately.
 */
export function applyOwnerWrite(
  record: ReplicaRecord,
  operation: Operation,
  context: OwnerWriteContext,
  dropped?: readonly number[],
  history?: OutcomeLookup,
): AppliedOwnerWrite | undefined {
  const { state: base } = record;
  const ballot = nextBallot(record);
  if (base === null || base.blind || ballot === undefined) return undefined;
  const { now, windowSize, lifetime } = context;
  const retained = dropped === undefined ? null : base.retained?.without(dropped);
  const terms = { ballot, owner: base.owner, now, windowSize, lifetime, retained, history };
  const { state, outcomes } = applyOperations(base, [operation], terms);
  const outcome = outcomes[0];
  if (state === base || (outcome?.kind !== 'applied' && outcome?.kind !== 'mismatch')) return undefined;
  const recordedTime = outcome.keepsValue === true ? 0 : operation.id.time;
  const maxOpTime = Math.max(record.maxOpTime, recordedTime, state.windowFloor);
  return { record: { promised: ballot, accepted: ballot, state, maxOpTime }, outcome };
}

/**
 * Whether the state proves that it derives from the owner write that created `version`, even if that write has left the
 * operation window (rule 6f). False means unknown.
 */
export function includesOwnerWrite(state: State, version: Version): boolean {
  return buildsOn(state.version, version) || state.window.versions().some((recorded) => buildsOn(recorded, version));
}

/** Returns the successor of the accepted ballot, or undefined if a higher ballot was promised. */
function nextBallot(record: ReplicaRecord): Ballot | undefined {
  const { accepted } = record;
  if (accepted.sub >= BALLOT_SUB_MAX) return undefined;
  const ballot = successor(accepted);
  return compareBallots(highestBallotOf(record), ballot) > 0 ? undefined : ballot;
}
