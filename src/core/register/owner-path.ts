/**
 * The owner's one round trip (PROTOCOL.md rule 6). What travels is the operation and the ballot that it follows: every home
 * replica that holds the same parent makes the same state of it by itself. Whoever does not is sent the state.
 */
import {
  BALLOT_SUB_MAX,
  compareBallots,
  sameProcess,
  successor,
  type Ballot,
  type Micros,
  type ProcessId,
} from './ballot.js';
import { applyOperations, type Decided } from './mutation.js';
import type { Operation } from './operation.js';
import { highest, type Record } from './register.js';
import type { State } from './state.js';

/** What the new state depends on beside its parent and the operation. Once a frame. */
export interface FollowContext {
  /** The coordinator's clock: decides expiry and the age of window entries. */
  readonly now: Micros;
  /** K of rule 13. */
  readonly windowSize: number;
  /** Lifetime of operations (rule 14). */
  readonly lifetime: Micros;
}

/** Asks a home replica to accept what the operation makes of the state under `parent`, under the ballot that follows it. */
export interface FollowMessage {
  readonly kind: 'follow';
  readonly key: string;
  readonly parent: Ballot;
  readonly operation: Operation;
}

export interface Followed {
  readonly record: Record & { readonly state: State };
  readonly outcome: Decided;
}

export interface OwnerTerms {
  readonly self: ProcessId;
  readonly operation: Operation;
  /** What a caller's session has seen: a record below it is no base, since the new ballot would be below it, too. */
  readonly above?: Ballot | undefined;
}

/** Rule 6a, on the newest local record: the ballot under which this process may go on at once; undefined: it has to prepare. */
export function ownerBallot(record: Record, { self, operation, above }: OwnerTerms): Ballot | undefined {
  const { state, accepted } = record;
  if (state === null || state.blind || state.owner === null || !sameProcess(state.owner, self)) return undefined;
  if (above !== undefined && compareBallots(accepted, above) < 0) return undefined;
  const ballot = nextBallot(record);
  if (ballot === undefined) return undefined;
  // Whatever may be written under its own ballot must not be written below it, or it would take effect again.
  return operation.form !== 'consensus' && compareBallots(ballot, operation.id) <= 0 ? undefined : ballot;
}

/**
 * Rules 5 and 6b: the record that follows. undefined where its ballot may not be accepted, and where the operation
 * changes nothing, because it was applied before or is too old to tell: that takes the path by itself.
 */
export function follow(record: Record, operation: Operation, context: FollowContext): Followed | undefined {
  const { state: base } = record;
  const ballot = nextBallot(record);
  if (base === null || base.blind || ballot === undefined) return undefined;
  const { now, windowSize, lifetime } = context;
  const terms = { ballot, owner: base.owner, now, windowSize, lifetime };
  const { state, outcomes } = applyOperations(base, [operation], terms);
  const outcome = outcomes[0];
  if (state === base || (outcome?.kind !== 'applied' && outcome?.kind !== 'mismatch')) return undefined;
  const maxOpTime = Math.max(record.maxOpTime, operation.id.time, state.windowFloor);
  return { record: { promised: ballot, accepted: ballot, state, maxOpTime }, outcome };
}

/** The successor of what is accepted, unless something above it was promised. */
function nextBallot(record: Record): Ballot | undefined {
  const { accepted } = record;
  if (accepted.sub >= BALLOT_SUB_MAX) return undefined;
  const ballot = successor(accepted);
  return compareBallots(highest(record), ballot) > 0 ? undefined : ballot;
}
