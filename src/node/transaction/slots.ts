/** Reads and writes slots (docs/protocol.md rules T4 and T6). */
import { VALUE_BYTES_MAX } from '../../core/defaults.js';
import * as refusals from '../../core/requests/refusals.js';
import { sameProcess, type Ballot } from '../../core/register/ballot.js';
import type { OpWindow } from '../../core/register/op-window.js';
import { OUTCOME_LOOKUP, type Expectation, type Mutation } from '../../core/register/operation.js';
import { VERSION_INDEX_MAX, versionOf, type Version } from '../../core/register/version.js';
import type { ErrorReply, Reply } from '../../core/requests/request.js';
import { decodeSlot, encodeSlot } from '../../core/transaction/slot-codec.js';
import { EMPTY_SLOT, slotKey, type Slot } from '../../core/transaction/slot.js';
import { isBlocked } from '../../core/transaction/transaction-replies.js';
import type { TransactionContext } from './context.js';
import type { InternalCalls } from './internal-calls.js';

const COMMITS_MAX = 1_024;
/** The weight of the latest write in the moving average. */
const LATEST_WEIGHT = 0.25;

/** A slot's value, with the condition that makes a write replace exactly this value. */
export interface SlotView {
  readonly kind: 'slot';
  readonly number: number;
  readonly slot: Slot;
  readonly expect: Expectation;
  /** The recent operations, if this is the local copy. */
  readonly window?: OpWindow | undefined;
}

/** The operation under which a write to a slot is deduplicated. */
export interface SlotOperation {
  id: Ballot;
  readonly fingerprint: number;
  /** Whether this node has created the ID and may still replace it, because no attempt can have applied it. */
  isNew?: boolean;
}

type Done = (reply: Reply) => void;

export class SlotStore {
  /** A moving average of the time to replace a slot. Unlike a round-trip time, it includes disks and load. */
  writeMs = 0;

  constructor(
    private readonly context: TransactionContext,
    private readonly calls: InternalCalls,
  ) {}

  /** Reads this node's copy, which may be stale or not chosen. It is good only as the base of a compare-and-set. */
  local(number: number, done: (view: SlotView | ErrorReply) => void): void {
    // A damaged copy counts as the oldest possible one. The write then conflicts, and the caller reads the slot.
    this.context.replica.newest(
      slotKey(number),
      ({ state }) => done(viewOf(number, state?.isDamaged ? null : state)),
      'lent',
    );
  }

  /** Reads the chosen value (rule 9). */
  read(number: number, deadlineMs: number, done: (view: SlotView | ErrorReply) => void): void {
    this.calls.get(slotKey(number), deadlineMs, (reply) =>
      done(reply.kind === 'error' ? reply : viewOf(number, reply)),
    );
  }

  newDecision(number: number): SlotOperation {
    return { id: this.calls.newId(slotKey(number)), fingerprint: 0, isNew: true };
  }

  /** Replaces the viewed value. A conflict records nothing, so the same decision can be tried on a newer value. */
  replace({ number, expect }: SlotView, next: Slot, decision: SlotOperation, deadlineMs: number, done: Done): void {
    const value = encodeSlot(next);
    if (next.commits.length > COMMITS_MAX || value.length > VALUE_BYTES_MAX)
      return done(refusals.overloaded('too many committed transactions are waiting for a replica or a backup'));
    const put = { kind: 'put', value, encoding: 'bytes', ttlMs: 0, expect, isTentative: true } as const;
    const { clock } = this.context;
    const startedMs = clock.monotonicMs();
    this.#write(number, put, decision, deadlineMs, (reply) => {
      if (reply.kind === 'mutated') this.writeMs += LATEST_WEIGHT * (clock.monotonicMs() - startedMs - this.writeMs);
      done(reply);
    });
  }

  /** Gets the decision's outcome if it has one, and otherwise a conflict, which records nothing. */
  replay(view: SlotView, decision: SlotOperation, deadlineMs: number, done: Done): void {
    this.replace({ ...view, expect: versionOf(decision.id, VERSION_INDEX_MAX) }, view.slot, decision, deadlineMs, done);
  }

  /** Records the decision as a failed condition, unless it already has an outcome. */
  fail(number: number, decision: SlotOperation, deadlineMs: number, done: Done): void {
    const neverHolds = versionOf(decision.id, VERSION_INDEX_MAX);
    this.#write(number, { kind: 'delete', expect: neverHolds }, decision, deadlineMs, done);
  }

  /**
   * Makes the primary the owner of the slot by a write that changes nothing, so that a commit which follows needs no
   * claim or prepare round while it holds a contended key. A failure only costs that round.
   */
  takeOwnership(number: number, deadlineMs: number): void {
    const { replica, ring, self, links } = this.context;
    const key = slotKey(number);
    if (links.ranking.primary(ring.replicasOf(key)) !== self.node) return;
    replica.newest(key, ({ state }) => {
      if (state?.owner == null || !sameProcess(state.owner, self))
        this.fail(number, this.newDecision(number), deadlineMs, () => undefined);
    });
  }

  /** Like {@link fail}, but does not compare fingerprints (rule 21). */
  lookUp(number: number, decision: SlotOperation, deadlineMs: number, done: Done): void {
    this.#write(number, OUTCOME_LOOKUP, decision, deadlineMs, done);
  }

  #write(number: number, mutation: Mutation, decision: SlotOperation, deadlineMs: number, done: Done): void {
    const operation = { id: decision.id, form: 'consensus', mutation, fingerprint: decision.fingerprint } as const;
    if (decision.isNew !== true) return this.calls.write(slotKey(number), operation, deadlineMs, done);
    this.calls.writeNew(slotKey(number), operation, deadlineMs, (reply, { id }) => {
      decision.id = id;
      decision.isNew = isBlocked(reply);
      done(reply);
    });
  }
}

function viewOf(
  number: number,
  stored: { readonly value: Uint8Array | null; readonly version: Version; readonly window?: OpWindow } | null,
): SlotView | ErrorReply {
  const window = stored?.window;
  if (stored?.value == null) return { kind: 'slot', number, slot: EMPTY_SLOT, expect: 'absent', window };
  const slot = decodeSlot(stored.value);
  if (slot === undefined) return refusals.unreadable(`transaction slot ${number} is damaged`);
  return { kind: 'slot', number, slot, expect: stored.version, window };
}
