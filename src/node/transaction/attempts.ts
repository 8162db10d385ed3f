/** Repeats lock and commit until a transaction has an outcome (docs/protocol.md rules T4 and T5). */
import * as refusals from '../../core/refusals.js';
import type { ErrorReply, MutateReply, MutateRequest, Reply } from '../../core/request.js';
import type { Attempt } from '../../core/register/intent.js';
import { commitOf, isPaused, withCommit, type CommitEntry, type StampedKey } from '../../core/transaction/slot.js';
import { isBlocked, isMismatch } from '../../core/transaction/transaction-replies.js';
import type { CoordinatorContext } from '../requests/coordinator-context.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { distanceMs } from '../requests/replica-distance.js';
import type { InternalCalls } from './internal-calls.js';
import { lockKeys, type LockItem, type LockReplies } from './lock-round.js';
import type { Releases } from './releases.js';
import type { Decision, Slots, SlotView } from './slots.js';

const HOLD_MIN_MS = 250;
const HOLD_MAX_MS = 2_000;
/** The round trips from a lock to its release, if the keys and the slot are all new. */
const HOLD_ROUND_TRIPS = 6;
/** After a conflict, a transaction with at most this many keys waits for all of them. */
const ORDERED_KEYS_MAX = 4;
/** After this many failed steps, the client gets the error and can try another node. */
const FAILURES_MAX = 4;
const PAUSE_POLL_MS = 25;

export interface TransactionDeps {
  readonly context: CoordinatorContext;
  readonly calls: InternalCalls;
  readonly slots: Slots;
  readonly releases: Releases;
}

/** An attempt that holds all its locks. */
interface Locked {
  readonly attempt: Attempt;
  readonly entry: CommitEntry;
  readonly decision: Decision;
  readonly locks: readonly MutateReply[];
  isSent: boolean;
}

export abstract class Attempts {
  /** Whether a commit may have reached the slot, so that no later failure is definite (rule 7f). */
  protected mayHaveCommitted = false;
  readonly #keys: readonly string[];
  #contended: readonly number[] = [];
  #attempts = 0;
  #failures = 0;
  /** Whether the local copy of the slot has proved unreliable. */
  #readsSlot = false;

  /** @param items - in key order */
  constructor(
    protected readonly deps: TransactionDeps,
    protected readonly pending: PendingRequest<MutateRequest>,
    protected readonly slot: number,
    private readonly items: readonly LockItem[],
  ) {
    this.#keys = items.map(({ key }) => key);
  }

  /** Returns the operation under which the next attempt commits. */
  protected abstract decision(): Decision;

  /** Called when the check of an item has failed. The attempt's locks are already being released. */
  protected abstract onMismatch(item: number, found: ErrorReply & refusals.Found): void;

  /** Called with the slot's outcome: a commit, or a failure that an earlier attempt recorded. */
  protected abstract onDecided(reply: MutateReply | (ErrorReply & refusals.Found), locks: readonly MutateReply[]): void;

  /** Called while all locks are held. Passing an error to `proceed` cancels the attempt. */
  protected onLocked(_locks: readonly MutateReply[], proceed: (failure?: ErrorReply) => void): void {
    proceed();
  }

  protected attempt(): void {
    const { calls, context } = this.deps;
    if (calls.timeLeft(this.pending.deadlineMs) === 0)
      return this.fail(refusals.timeout('other transactions or a backup did not release the keys'));
    this.#view((view) => {
      if (view.kind === 'error') return this.retry(view);
      if (!this.#isPaused(view)) return this.#lock(view.slot.generation);
      context.clock.setTimer(PAUSE_POLL_MS, () => this.attempt());
    });
  }

  /** Runs `next` after a pause, or fails the request if another try is unlikely to help. */
  protected retry(failure: ErrorReply, next = (): void => this.attempt()): void {
    const { calls } = this.deps;
    const { retryable, code } = failure.error;
    this.#failures += 1;
    const isOver = this.#failures >= FAILURES_MAX || calls.timeLeft(this.pending.deadlineMs) === 0;
    if (isOver || !retryable || code === 'OVERLOADED') this.fail(failure);
    else calls.backOff(this.#failures, next);
  }

  protected fail(failure: ErrorReply): void {
    const { code, definite, message } = failure.error;
    if (this.mayHaveCommitted && code !== 'OP_MISMATCH')
      this.pending.answer(definite ? refusals.outcomeUnknown(`the commit was not confirmed: ${message}`) : failure);
    // An unanswered lock changes no value.
    else this.pending.answer(definite ? failure : refusals.timeout('not enough replicas answered the transaction'));
  }

  #view(use: (view: SlotView | ErrorReply) => void): void {
    if (this.#readsSlot) this.deps.slots.read(this.slot, this.pending.deadlineMs, use);
    else this.deps.slots.local(this.slot, use);
  }

  #isPaused({ slot }: SlotView): boolean {
    if (slot.mark === null || this.items.every(({ write }) => write === null)) return false;
    return isPaused(slot, this.deps.context.links.now());
  }

  #lock(generation: number): void {
    const { calls, context } = this.deps;
    const { items, slot, pending } = this;
    const { time, incarnation } = calls.newId('');
    const attempt = { time, incarnation, slot, generation };
    const roundTripMs = Math.max(...pending.replicas.map((id) => distanceMs(context, id)));
    const holdMs = Math.min(HOLD_MIN_MS * 2 ** this.#attempts + HOLD_ROUND_TRIPS * roundTripMs, HOLD_MAX_MS);
    this.#attempts += 1;
    const plan = { attempt, holdMs, items, contended: this.#contended, deadlineMs: pending.deadlineMs };
    lockKeys(calls, plan, (replies) => {
      if (replies.every((reply) => reply?.kind === 'mutated')) this.#onLocked(attempt, replies);
      else this.#onNotLocked(attempt, replies);
    });
  }

  #onNotLocked(attempt: Attempt, replies: LockReplies): void {
    const mayHold = (reply: Reply | undefined): boolean =>
      reply !== undefined && !isBlocked(reply) && !isMismatch(reply);
    this.deps.releases.abort(
      attempt,
      this.#keys.filter((_, index) => mayHold(replies[index])),
    );
    for (const [index, reply] of replies.entries())
      if (reply !== undefined && isMismatch(reply)) return this.onMismatch(index, reply);
    const failure = replies.find((reply) => reply?.kind === 'error' && !isBlocked(reply));
    if (failure !== undefined) return this.retry(failure as ErrorReply);
    const waitsForAll = replies.length <= ORDERED_KEYS_MAX;
    this.#contended = [...replies.keys()].filter(
      (index) => waitsForAll || this.#contended.includes(index) || replies[index]?.kind === 'error',
    );
    this.attempt();
  }

  #onLocked(attempt: Attempt, locks: readonly MutateReply[]): void {
    const writes: StampedKey[] = [];
    for (const [index, { key, write }] of this.items.entries())
      if (write !== null) writes.push({ key, stamp: locks[index]!.version });
    this.deps.releases.activate(attempt);
    this.onLocked(locks, (failure) => {
      const locked = { attempt, entry: { attempt, writes }, decision: this.decision(), locks, isSent: false };
      if (failure === undefined) this.#commit(locked);
      else this.#giveUp(locked, failure);
    });
  }

  #commit(locked: Locked): void {
    const { slots, releases, context } = this.deps;
    const { attempt, entry, decision } = locked;
    const { deadlineMs } = this.pending;
    this.#view((view) => {
      if (view.kind === 'error') return this.#giveUp(locked, view);
      if (locked.isSent && commitOf(view.slot, attempt) !== undefined) {
        this.mayHaveCommitted = true;
        return slots.lookUp(this.slot, decision, deadlineMs, (reply) => this.#onCommitReply(locked, reply));
      }
      if (view.slot.generation > attempt.generation || this.#isPaused(view)) return this.#giveUp(locked);
      const released = releases.droppable(view);
      locked.isSent = true;
      slots.replace(
        view,
        withCommit(view.slot, entry, released, context.links.now()),
        decision,
        deadlineMs,
        (reply) => {
          if (reply.kind !== 'mutated' || reply.receipt.replayed) return this.#onCommitReply(locked, reply);
          releases.dropped(this.slot, released);
          releases.complete(this.slot, entry, this.#keys);
          this.onDecided(reply, locked.locks);
        },
      );
    });
  }

  /** Handles every result but a new commit. A replayed commit may be that of another attempt. */
  #onCommitReply(locked: Locked, reply: Reply): void {
    this.#readsSlot = true;
    if (isBlocked(reply)) return this.#commit(locked);
    if (reply.kind === 'mutated' || isMismatch(reply)) {
      this.deps.releases.recover(locked.attempt, this.#keys);
      return this.onDecided(reply, locked.locks);
    }
    const failure = reply as ErrorReply;
    if (failure.error.definite) return this.#giveUp(locked, failure);
    this.mayHaveCommitted ||= locked.entry.writes.length > 0;
    this.#failures += 1;
    if (this.#failures < FAILURES_MAX) this.#commit(locked);
    else this.#giveUp(locked, failure);
  }

  #giveUp({ attempt, isSent }: Locked, failure?: ErrorReply): void {
    if (isSent) this.deps.releases.recover(attempt, this.#keys);
    else this.deps.releases.abort(attempt, this.#keys);
    if (failure === undefined) this.attempt();
    else this.retry(failure);
  }
}
