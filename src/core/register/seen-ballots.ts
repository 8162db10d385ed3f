/**
 * Tracks the ballots that a coordinator sees for a key and picks the one to outbid (docs/protocol.md rule 1). Ballots
 * beyond the maximum clock skew are ignored unless they block a majority.
 */
import { maxBallot, NO_BALLOT, type Ballot, type Micros } from './ballot.js';

/** A replica refused a ballot as too far ahead of its clock. */
export interface Skew {
  readonly replica: string;
  readonly ahead: Micros;
}

export class SeenBallots {
  #ballotToExceed: Ballot = NO_BALLOT;
  #highest: Ballot = NO_BALLOT;
  /** Bitmasks of the replicas that rejected this attempt: for holding a far-future ballot, and for clock skew. */
  #farFutureMask = 0;
  #skewedMask = 0;
  #skew: Skew | undefined;

  /** @param bound - the maximum clock skew */
  constructor(private readonly bound: Micros) {}

  /** The ballot that the next attempt must exceed. */
  get above(): Ballot {
    return this.#ballotToExceed;
  }

  get skewed(): number {
    return this.#skewedMask;
  }

  /** The clock skew that a replica reported, if the last attempt failed because of it. */
  get skew(): Skew | undefined {
    return this.#skew;
  }

  attemptBegins(): void {
    this.#farFutureMask = 0;
    this.#skewedMask = 0;
    this.#skew = undefined;
  }

  /** Records a ballot. `replica` is the bit of the replica whose rejection reported it. */
  see(ballot: Ballot, now: Micros, replica = 0): void {
    this.#highest = maxBallot(this.#highest, ballot);
    if (ballot.time > now + this.bound) this.#farFutureMask |= replica;
    else this.raiseTo(ballot);
  }

  refusedByClock(replica: number, skew: Skew): void {
    this.#skewedMask |= replica;
    this.#skew = skew;
  }

  raiseTo(ballot: Ballot): void {
    this.#ballotToExceed = maxBallot(this.#ballotToExceed, ballot);
  }

  /** Records a failed attempt. `isTooMany` returns whether losing the given replicas prevents success. */
  attemptFailed(isTooMany: (replicas: number) => boolean): void {
    const isBlocked = isTooMany(this.#farFutureMask | this.#skewedMask);
    if (this.#farFutureMask !== 0 && isBlocked) this.raiseTo(this.#highest);
    if (this.#farFutureMask !== 0 || !isBlocked) this.#skew = undefined;
  }
}
