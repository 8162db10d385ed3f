/** The history that one round of the slow path builds on, and passes on (docs/protocol.md rule 14b). */
import { sameBallot, type Ballot, type Micros } from './ballot.js';
import { encodeEntries, needsHistory, OpHistory, type EncodedHistory, type OutcomeLookup } from './op-history.js';
import type { OutcomeEntry } from './outcome-entry.js';
import type { PromiseReply } from './peer-message.js';
import type { State } from './state.js';

export class ProposedHistory {
  /** The longest known history of the adopted state. */
  readonly adopted: OpHistory | undefined;
  readonly #base: Ballot;
  /** Whether the replicas can be expected to have the adopted state's history, since no other node has intervened. */
  readonly #isShared: boolean;

  /** `above` is the highest ballot that the coordinator had seen before its own. */
  constructor(
    private readonly ballot: Ballot,
    { base, above }: { readonly base: Ballot; readonly above: Ballot },
    promises: readonly PromiseReply[],
    local: OpHistory | undefined,
  ) {
    let longest = local;
    for (const { accepted, history } of promises)
      if (history?.floor != null && history.floor < (longest?.floor ?? Infinity) && sameBallot(accepted, base))
        longest = new OpHistory(base, history.floor, history.bytes);
    this.adopted = longest;
    this.#base = base;
    const isUndisputed = ({ accepted, history }: PromiseReply): boolean => sameBallot(accepted, base) && !history;
    const isUncontested = base.node === ballot.node && above.node === ballot.node;
    this.#isShared = local !== undefined && isUncontested && promises.every(isUndisputed);
  }

  /** Returns the history for an accept of `after`, which has recorded `entries` in `before`. */
  forAccept(before: State, after: State, entries: readonly OutcomeEntry[], now: Micros): EncodedHistory | undefined {
    const { adopted, ballot } = this;
    if (!needsHistory(after, now) || (adopted === undefined && after.windowFloor === before.windowFloor))
      return undefined;
    if (this.#isShared) return { floor: null, bytes: encodeEntries(entries) };
    const history = adopted ? new OpHistory(ballot, adopted.floor, adopted.bytes) : OpHistory.ofWindow(ballot, before);
    for (const entry of entries) history.add(entry);
    return { floor: history.floor, bytes: history.bytes };
  }

  /**
   * Returns the outcomes that the round has shown to be chosen. They may be incomplete. The replica's own history may
   * have moved on to a later state, which proves nothing.
   */
  get chosen(): OutcomeLookup | undefined {
    const { adopted } = this;
    if (adopted === undefined) return undefined;
    const isChosen = (): boolean => adopted.isAt(this.#base) || adopted.isAt(this.ballot);
    return { floor: adopted.floor, find: (id) => (isChosen() ? adopted.find(id) : undefined) };
  }
}
