/**
 * Keeps a state's ballot close to the time at which its value was written (docs/protocol.md rule 24). Ballots decide
 * between the two sides of a partition, so a new value needs a recent ballot, and an old value must not get one.
 */
import { BALLOT_LAG_MAX_MS } from '../defaults.js';
import type { RepairSeed } from './adopt-state.js';
import type { Ballot, Micros } from './ballot.js';
import { applyOperations, writesValue, type ApplyContext } from './mutation.js';
import { isOutcomeLookup, type Operation } from './operation.js';
import type { OwnerWriteContext } from './owner-path.js';
import { highestBallotOf, BALLOT_STEP_MAX_MICROS, type ReplicaRecord } from './register.js';
import { State } from './state.js';

/**
 * How many times a round may meet a much higher ballot and still retry with a backdated one. The first time, the local
 * record may just be stale. A second time shows that the key is being written.
 */
const OUTBIDS_MAX = 1;

/** Whether the owner may write a new value under this ballot (rule 24a). */
export function isRecentBallot(ballot: Ballot, { id }: Operation, now: Micros): boolean {
  return Math.max(now, id.time) - ballot.time <= BALLOT_LAG_MAX_MS * 1_000;
}

/** Whether any of the operations would write a value if the local record were up to date. */
export function expectsWrite(
  record: ReplicaRecord,
  operations: readonly Operation[],
  context: OwnerWriteContext & Pick<ApplyContext, 'history'>,
): boolean {
  // A damaged record predicts nothing. If an operation writes after all, the round prepares again (rule 24c).
  if (record.state?.isDamaged === true) return false;
  const base = record.state ?? State.absent(record.maxOpTime);
  const { outcomes } = applyOperations(base, operations, { ...context, ballot: record.accepted, owner: null });
  return outcomes.some(writesValue);
}

/** Chooses the lowest usable ballot time for each attempt of a round that writes no value (rule 24b). */
export class BackdatedTimes {
  #lastBallotTime: Micros;
  #timesOutbid = 0;

  constructor(record: ReplicaRecord, operations: readonly Operation[], seed: RepairSeed | undefined) {
    // A delayed last-writer-wins copy of these operations has the operation id as its ballot, and must be rejected.
    const fenced = operations.filter(({ form, mutation }) => form !== 'consensus' || isOutcomeLookup(mutation));
    this.#lastBallotTime = Math.max(
      highestBallotOf(record).time,
      seed?.ballot.time ?? 0,
      ...fenced.map(({ id }) => id.time),
    );
  }

  /** Returns a past time after `above`, or undefined if the attempt must take its ballot from the clock. */
  next(above: Micros, now: Micros): Micros | undefined {
    if (above > this.#lastBallotTime + BALLOT_STEP_MAX_MICROS) this.#timesOutbid += 1;
    this.#lastBallotTime = Math.max(this.#lastBallotTime, above) + 1;
    return this.#timesOutbid <= OUTBIDS_MAX && this.#lastBallotTime < now ? this.#lastBallotTime : undefined;
  }
}
