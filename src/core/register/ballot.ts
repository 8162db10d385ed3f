/**
 * Ballots totally order the proposals for a key (docs/protocol.md, "Terms and symbols").
 *
 * A ballot is never packed into one number: two processes may create ballots in the same microsecond, and every node
 * must break the tie the same way.
 */
import { packedIncarnation } from './packed-numbers.js';

/** Integer microseconds of a hybrid logical clock. A safe integer until the year 2255. */
export type Micros = number;

/** Identifies one run of a process by its name and a random number drawn at startup. */
export interface ProcessId {
  readonly node: string;
  /** 64 random bits as 16 lower-case hexadecimal digits. */
  readonly incarnation: string;
}

export interface Ballot extends ProcessId {
  readonly time: Micros;
  /** A counter that is 0 after a prepare round and increases with each following write that skips the prepare round. */
  readonly sub: number;
}

/** The lowest ballot, meaning that nothing was promised or accepted. */
export const NO_BALLOT: Ballot = Object.freeze({ time: 0, node: '', incarnation: '', sub: 0 });

/** The largest valid ballot time: 2250-01-01, just below Number.MAX_SAFE_INTEGER. */
export const BALLOT_TIME_MAX: Micros = 8_835_955_200_000_000;
export const BALLOT_SUB_MAX = 0xffff_ffff;
export const NODE_NAME_LENGTH_MAX = 64;

export function compareBallots(a: Ballot, b: Ballot): number {
  if (a.time !== b.time) return a.time - b.time;
  if (a.node !== b.node) return a.node < b.node ? -1 : 1;
  if (a.incarnation !== b.incarnation) return a.incarnation < b.incarnation ? -1 : 1;
  return a.sub - b.sub;
}

/** The fields that ballots and versions have in common. */
export type BallotOrderFields = Pick<Ballot, 'time' | 'incarnation' | 'sub'>;

/** Whether `a` is strictly earlier than `b`. Ballots of two processes from the same microsecond are unordered. */
export function isEarlierBallot(a: BallotOrderFields, b: BallotOrderFields): boolean {
  if (a.time !== b.time) return a.time < b.time;
  return a.incarnation === b.incarnation && a.sub < b.sub;
}

/** Whether `later` equals `earlier` or follows it in one chain of successor ballots, which a single owner writes. */
export function buildsOn(later: BallotOrderFields, earlier: BallotOrderFields): boolean {
  return later.time === earlier.time && later.incarnation === earlier.incarnation && later.sub >= earlier.sub;
}

export function sameBallot(a: Ballot, b: Ballot): boolean {
  return a === b || compareBallots(a, b) === 0;
}

export function maxBallot(a: Ballot, b: Ballot): Ballot {
  return compareBallots(a, b) >= 0 ? a : b;
}

export function isNoBallot(ballot: Ballot): boolean {
  return ballot.time === 0;
}

/**
 * Returns the next higher ballot. No ballot lies between the two, so the key's owner can use it without a prepare
 * round.
 */
export function successor(ballot: Ballot): Ballot {
  return { time: ballot.time, node: ballot.node, incarnation: ballot.incarnation, sub: ballot.sub + 1 };
}

export function sameProcess(a: ProcessId, b: ProcessId): boolean {
  return a.incarnation === b.incarnation && a.node === b.node;
}

export function isIncarnation(text: unknown): text is string {
  return typeof text === 'string' && text.length === 16 && packedIncarnation(text).isWellFormed;
}

/** Validates a ballot received from the network (docs/protocol.md rule 1). */
export function isWellFormedBallot(ballot: Ballot): boolean {
  return (
    Number.isSafeInteger(ballot.time) &&
    ballot.time > 0 &&
    ballot.time <= BALLOT_TIME_MAX &&
    Number.isInteger(ballot.sub) &&
    ballot.sub >= 0 &&
    ballot.sub <= BALLOT_SUB_MAX &&
    typeof ballot.node === 'string' &&
    ballot.node.length > 0 &&
    ballot.node.length <= NODE_NAME_LENGTH_MAX &&
    isIncarnation(ballot.incarnation)
  );
}
