/**
 * The state machine for a read at QUORUM or ALL (docs/protocol.md rules 9 and 10). It takes the replicas' replies and
 * returns the coordinator's next action.
 */
import { buildsOn, compareBallots, NO_BALLOT, sameBallot, type Ballot } from './ballot.js';
import { countBits, majority } from '../level.js';
import type { ReplyOrUnreachable } from './peer-message.js';
import type { ReplicaRecord } from './register.js';
import type { State } from './state.js';

interface QuorumReadOptions {
  readonly replicas: readonly string[];
  /** Replicas that must agree: a majority, or all. */
  readonly required: number;
  /** If true, return only a state that a majority accepted (rule 9). If false, return the newest reply. */
  readonly consistent: boolean;
}

export type ReadStep =
  /** Read repair: send the highest accepted state to all replicas, without a prepare round (rule 9). */
  | { readonly do: 'repair'; readonly ballot: Ballot; readonly state: State }
  /** The repair was refused: prepare and accept the state again under a fresh ballot. */
  | { readonly do: 'identity' }
  /** A queried replica failed: query the remaining ones. */
  | { readonly do: 'spread' }
  | { readonly do: 'finish' }
  | { readonly do: 'fail' };

export interface ReadResult {
  readonly accepted: Ballot;
  readonly state: State | null;
  /** A bitmask of the replicas known to hold this exact ballot. */
  readonly holding: number;
  /** A bitmask of the replicas whose replies count towards the requested consistency level. */
  readonly answered: number;
}

export class QuorumRead {
  #localBallot: Ballot = NO_BALLOT;
  #highestBallot: Ballot = NO_BALLOT;
  #highestState: State | null = null;
  /** A bitmask of the replicas that reported the highest ballot. */
  #agreeingMask = 0;
  #answeredMask = 0;
  /** A bitmask of the replicas that were unreachable or refused. */
  #failedMask = 0;
  /**
   * A bitmask of the replicas that rejected read repair because they hold an unrelated newer write. They count as
   * replies at level ALL, but not as votes for the repaired state (rule 10).
   */
  #supersededMask = 0;
  #queriedMask = 0;
  #repairing = false;
  #rounds = 0;

  constructor(private readonly options: QuorumReadOptions) {}

  get known(): Ballot {
    return this.#localBallot;
  }

  get rounds(): number {
    return this.#rounds;
  }

  get repairing(): boolean {
    return this.#repairing;
  }

  get result(): ReadResult {
    const counted = this.options.consistent ? this.#agreeingMask | this.#supersededMask : this.#answeredMask;
    return { accepted: this.#highestBallot, state: this.#highestState, holding: this.#agreeingMask, answered: counted };
  }

  /** The replicas that have not been queried yet. */
  get unasked(): readonly string[] {
    return this.options.replicas.filter((_, index) => (this.#queriedMask & (2 ** index)) === 0);
  }

  /** Starts the read with the local record as the first reply. The record must be durable. */
  begin(self: string, record: ReplicaRecord): void {
    const bit = this.#replicaBit(self);
    this.#localBallot = record.accepted;
    this.#highestBallot = record.accepted;
    this.#highestState = record.state;
    this.#agreeingMask = bit;
    this.#answeredMask = bit;
    this.#queriedMask = bit;
  }

  /** Marks these replicas as queried. */
  ask(replicas: readonly string[]): void {
    this.#rounds = 1;
    for (const replica of replicas) this.#queriedMask |= this.#replicaBit(replica);
  }

  /** Handles a reply to the read or, once read repair has started, to the repair. */
  onReply(from: string, reply: ReplyOrUnreachable): ReadStep | undefined {
    const bit = this.#replicaBit(from);
    if (this.#repairing) return this.#onRepairReply(bit, reply);
    if ((this.#answeredMask & bit) !== 0) return undefined;
    if (reply.kind === 'same') this.#countReply(bit, this.#localBallot, null);
    else if (reply.kind === 'found') this.#countReply(bit, reply.accepted, reply.state);
    else return this.#onReplicaFailure(bit);
    return this.#decide();
  }

  /** Handles a read repair timeout by falling back to a full consensus round that rewrites the current value. */
  onRepairLate(): ReadStep | undefined {
    return this.#repairing ? { do: 'identity' } : undefined;
  }

  #countReply(bit: number, accepted: Ballot, state: State | null): void {
    this.#answeredMask |= bit;
    if (sameBallot(accepted, this.#highestBallot)) this.#agreeingMask |= bit;
    else if (compareBallots(accepted, this.#highestBallot) > 0) {
      this.#highestBallot = accepted;
      this.#highestState = state;
      this.#agreeingMask = bit;
    }
  }

  #decide(): ReadStep | undefined {
    const { required, consistent } = this.options;
    if (countBits(this.#agreeingMask) >= required) return { do: 'finish' };
    if (countBits(this.#answeredMask) < required) return undefined;
    if (!consistent || this.#highestState === null) return { do: 'finish' };
    this.#repairing = true;
    this.#rounds += 1;
    this.#agreeingMask = 0;
    this.#failedMask = 0;
    return { do: 'repair', ballot: this.#highestBallot, state: this.#highestState };
  }

  #onReplicaFailure(bit: number): ReadStep | undefined {
    this.#failedMask |= bit;
    const { replicas, required } = this.options;
    if (replicas.length - countBits(this.#failedMask) < required) return { do: 'fail' };
    return this.unasked.length > 0 ? { do: 'spread' } : undefined;
  }

  #onRepairReply(bit: number, reply: ReplyOrUnreachable): ReadStep | undefined {
    if (reply.kind === 'accepted') this.#agreeingMask |= bit;
    // A later state of the same owner derives from the repaired one, so it preserves that state just as well (rule 9).
    else if (reply.kind === 'nack' && buildsOn(reply.accepted, this.#highestBallot)) this.#agreeingMask |= bit;
    else if (reply.kind === 'nack' && compareBallots(reply.accepted, this.#highestBallot) > 0)
      this.#supersededMask |= bit;
    else this.#failedMask |= bit;
    const { replicas, required } = this.options;
    const needed = majority(replicas.length);
    const hold = countBits(this.#agreeingMask | this.#supersededMask);
    if (countBits(this.#agreeingMask) >= needed && hold >= required) return { do: 'finish' };
    const lostMajority = replicas.length - countBits(this.#failedMask | this.#supersededMask) < needed;
    const lostLevel = replicas.length - countBits(this.#failedMask) < required;
    return lostMajority || lostLevel ? { do: 'identity' } : undefined;
  }

  #replicaBit(replica: string): number {
    const index = this.options.replicas.indexOf(replica);
    return index < 0 ? 0 : 2 ** index;
  }
}
