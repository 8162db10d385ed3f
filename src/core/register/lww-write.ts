/**
 * Counts the replies to a last-writer-wins (LWW) write (docs/protocol.md rule 11). The write skips the prepare round,
 * uses the operation id as its ballot, and completes once enough replicas have synced it.
 */
import { compareBallots, sameBallot, type Ballot } from './ballot.js';
import { countBits } from '../level.js';
import type { ReplyOrUnreachable } from './peer-message.js';

export type LwwStep =
  | { readonly do: 'finish' }
  /** Too many replicas have promised a higher ballot: retry the write with a full prepare and accept round. */
  | { readonly do: 'prepare' }
  | { readonly do: 'fail' };

export class LwwWrite {
  #acceptedMask = 0;
  /** A bitmask of the replicas that hold a newer write. Their replies count as acknowledgements. */
  #supersededMask = 0;
  #higherPromiseMask = 0;
  /** A bitmask of the replicas that rejected the write because of overload, a stale epoch or clock skew. */
  #declinedMask = 0;
  /** A bitmask of the replicas that did not reply and may have the write. */
  #unreachableMask = 0;
  #finished = false;

  constructor(
    private readonly replicas: readonly string[],
    private readonly ballot: Ballot,
    private readonly required: number,
  ) {}

  get acceptedMask(): number {
    return this.#acceptedMask;
  }

  get acknowledgedMask(): number {
    return this.#acceptedMask | this.#supersededMask;
  }

  /** Some replica already held a newer write, so this one may never be read. */
  get superseded(): boolean {
    return this.#supersededMask !== 0;
  }

  /**
   * Whether any replica may have the write. Always true once it was sent to a peer: a rejected message may have been a
   * duplicate, and a hint may deliver it later.
   */
  get mayHaveApplied(): boolean {
    return this.replicas.length > 1 || (this.#acceptedMask | this.#unreachableMask | this.#unansweredMask) !== 0;
  }

  get #unansweredMask(): number {
    const answered =
      this.#acceptedMask | this.#supersededMask | this.#higherPromiseMask | this.#declinedMask | this.#unreachableMask;
    return (2 ** this.replicas.length - 1) & ~answered;
  }

  onReply(from: string, reply: ReplyOrUnreachable): LwwStep | undefined {
    const index = this.replicas.indexOf(from);
    if (index < 0 || this.#finished) return undefined;
    const bit = 2 ** index;
    if (reply.kind === 'accepted' || this.#isAlreadyAccepted(reply)) this.#acceptedMask |= bit;
    else if (reply.kind === 'nack' && compareBallots(reply.accepted, this.ballot) > 0) this.#supersededMask |= bit;
    else if (reply.kind === 'nack') this.#higherPromiseMask |= bit;
    else if (reply.kind === 'unreachable') this.#unreachableMask |= bit;
    else this.#declinedMask |= bit;
    return this.#decide();
  }

  /** Whether the replica already accepted this write and rejects a duplicate only because of a later promise. */
  #isAlreadyAccepted(reply: ReplyOrUnreachable): boolean {
    return reply.kind === 'nack' && sameBallot(reply.accepted, this.ballot);
  }

  #decide(): LwwStep | undefined {
    if (countBits(this.acknowledgedMask) >= this.required) return this.#end({ do: 'finish' });
    if (
      this.replicas.length - countBits(this.#higherPromiseMask | this.#declinedMask | this.#unreachableMask) >=
      this.required
    )
      return undefined;
    return this.#end({ do: this.#higherPromiseMask !== 0 ? 'prepare' : 'fail' });
  }

  #end(step: LwwStep): LwwStep {
    this.#finished = true;
    return step;
  }
}
