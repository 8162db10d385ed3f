/**
 * Keeps a state's ballot close to the time at which its value was written (docs/protocol.md rule 24). Ballots decide
 * between the two sides of a partition, so a new value needs a recent ballot, and an old value must not get one.
 */
import { BALLOT_LAG_MAX_MS } from '../defaults.js';
import type { Seed } from './adopt-state.js';
import type { Ballot, Micros } from './ballot.js';
import { applyOperations, writesValue } from './mutation.js';
import { isLookUp, type Operation } from './operation.js';
import type { OwnerWriteContext } from './owner-path.js';
import { highest, STEP_ABOVE, type ReplicaRecord } from './register.js';
import { State } from './state.js';

/** A stale local record explains one much higher ballot. A second one shows that the key is being written. */
const OUTBIDS_MAX = 1;

/** Whether the owner may write a new value under this ballot (rule 24a). */
export function isRecentBallot(ballot: Ballot, { id }: Operation, now: Micros): boolean {
  return Math.max(now, id.time) - ballot.time <= BALLOT_LAG_MAX_MS * 1_000;
}

/** Whether any of the operations would write a value if the local record were up to date. */
export function expectsWrite(
  record: ReplicaRecord,
  operations: readonly Operation[],
  context: OwnerWriteContext,
): boolean {
  // A damaged record predicts nothing. If an operation writes after all, the round prepares again (rule 24c).
  if (record.state?.isDamaged === true) return false;
  const base = record.state ?? State.absent(record.maxOpTime);
  const { outcomes } = applyOperations(base, operations, { ...context, ballot: record.accepted, owner: null });
  return outcomes.some(writesValue);
}

/** Chooses the lowest usable ballot time for each attempt of a round that writes no value (rule 24b). */
export class BackdatedTimes {
  #last: Micros;
  #outbids = 0;

  constructor(record: ReplicaRecord, operations: readonly Operation[], seed: Seed | undefined) {
    // A delayed last-writer-wins copy of these operations has the operation id as its ballot, and must be rejected.
    const fenced = operations.filter(({ form, mutation }) => form !== 'consensus' || isLookUp(mutation));
    this.#last = Math.max(highest(record).time, seed?.ballot.time ?? 0, ...fenced.map(({ id }) => id.time));
  }

  /** Returns a past time after `above`, or undefined if the attempt must take its ballot from the clock. */
  next(above: Micros, now: Micros): Micros | undefined {
    if (above > this.#last + STEP_ABOVE) this.#outbids += 1;
    this.#last = Math.max(this.#last, above) + 1;
    return this.#outbids <= OUTBIDS_MAX && this.#last < now ? this.#last : undefined;
  }
}
