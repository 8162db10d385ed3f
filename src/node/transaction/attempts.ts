/** Repeats lock, validate and commit until a transaction has an outcome (docs/protocol.md rules T4, T5 and T17). */
import { quoteCause } from '../../core/errors.js';
import * as refusals from '../../core/requests/refusals.js';
import type { ErrorReply, MutateReply, MutateRequest, Reply, ValueReply } from '../../core/requests/request.js';
import { maxBallot } from '../../core/register/ballot.js';
import type { TransactionAttempt } from '../../core/register/intent.js';
import { commitOf, isPaused, withCommit, type CommitEntry, type StampedKey } from '../../core/transaction/slot.js';
import { isBlocked, isMismatch } from '../../core/transaction/transaction-replies.js';
import type { TransactionContext } from './context.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { farthestMs } from '../requests/replica-distance.js';
import { commitReserveMs, slotRefusal } from './commit-conditions.js';
import type { InternalCalls } from './internal-calls.js';
import { isLocked, LockRound, type LockItem, type LockPlan, type LockReplies } from './lock-round.js';
import { RefusalWatch } from './refusal-watch.js';
import type { IntentReleaser } from './releases.js';
import type { SlotOperation, SlotStore, SlotView } from './slots.js';
import { concatStepReplies, type StepReplies } from './transaction-receipt.js';
import { Validation, type FailedItemState, type ItemsToLockOrCheck, type Verdict } from './validation.js';

/** After this many failed steps, the client gets the error and can try another node. */
const FAILURES_MAX = 4;
const PAUSE_POLL_MS = 25;

export interface TransactionDeps {
  readonly context: TransactionContext;
  readonly calls: InternalCalls;
  readonly slots: SlotStore;
  readonly releases: IntentReleaser;
}

/** An attempt that holds all its locks, and has validated its other keys. */
interface LockedAttempt {
  readonly attempt: TransactionAttempt;
  readonly keys: readonly string[];
  readonly entry: CommitEntry;
  readonly decision: SlotOperation;
  readonly steps: StepReplies;
  isSent: boolean;
}

export abstract class TransactionCallBase {
  /** Whether a commit may have reached the slot, so that no later failure is definite (rule 7f). */
  protected mayHaveCommitted = false;
  readonly #validation: Validation;
  /** When locks and reads must end, so that a commit has time to finish. */
  readonly #lockDeadlineMs: number;
  #contended: readonly string[] = [];
  readonly #newKeys = new Set<string>();
  /** Whether another transaction or a backup has delayed this one. */
  #wasDelayed = false;
  #attempts = 0;
  #failures = 0;
  /** Whether the local copy of the slot has proved unreliable. */
  #needsQuorumSlotRead = false;

  /**
   * @param items - in key order
   * @param isReadOnly - whether the request has no outcome to record, so that it needs the slot only to confirm locks
   * @param readBetween - see {@link Validation}
   */
  constructor(
    protected readonly deps: TransactionDeps,
    protected readonly pending: PendingRequest<MutateRequest>,
    protected readonly slot: number,
    protected readonly items: readonly LockItem[],
    protected readonly isReadOnly: boolean,
    readBetween?: LockItem,
  ) {
    const { request, deadlineMs } = pending;
    this.#validation = new Validation((...args) => this.read(...args), request.hasFirstReads === true, readBetween);
    this.#lockDeadlineMs = deadlineMs - (isReadOnly ? 0 : commitReserveMs(deps, pending));
  }

  /** Returns the operation under which the next attempt commits. */
  protected abstract decision(): SlotOperation;

  /**
   * Called when the check of an item has failed, or its increment was refused. The attempt's locks are already
   * being released.
   */
  protected abstract onMismatch(item: number, found: FailedItemState): void;

  /** Called with the slot's outcome: a commit, or a failure that an earlier attempt recorded. */
  protected abstract onDecided(
    reply: MutateReply | (ErrorReply & refusals.ObservedKeyState),
    earlier: StepReplies,
  ): void;

  /** Called when a read-only request has validated all its keys without a lock. */
  protected abstract onValidated(reads: StepReplies): void;

  /** Called while all locks are held. Passing an error to `proceed` cancels the attempt. */
  protected onLocked(
    _items: readonly LockItem[],
    _locks: readonly MutateReply[],
    proceed: (failure?: ErrorReply) => void,
  ): void {
    proceed();
  }

  protected read(item: LockItem, waits: boolean, done: (reply: ValueReply | ErrorReply) => void): void {
    this.deps.calls.validate(item, waits, this.#lockDeadlineMs, done);
  }

  protected attempt(): void {
    if (this.#isLate) return this.fail(this.#timeoutError());
    const division = this.#validation.divide(this.items);
    if (this.isReadOnly && division.locked.length === 0 && this.items.length > 0) return this.#readTwice(division);
    const refusal = slotRefusal(this.deps.context, this.pending);
    if (refusal !== undefined) return this.fail(refusal);
    this.#loadSlot((view) => {
      if (view.kind === 'error') return this.retry(view);
      if (this.#seemsCommitted(view)) return this.#replay(view);
      if (!this.#isPaused(view)) return this.#lock(division, view.slot.generation);
      this.#wasDelayed = true;
      this.deps.context.clock.setTimer(PAUSE_POLL_MS, () => this.attempt());
    });
  }

  protected get hasAttempted(): boolean {
    return this.#attempts > 0;
  }

  protected attemptAfterConflict(): void {
    this.#wasDelayed = true;
    this.attempt();
  }

  /** Runs `next` after a pause, or fails the request if another try is unlikely to help. */
  protected retry(failure: ErrorReply, next = (): void => this.attempt()): void {
    const { calls } = this.deps;
    const { retryable, code } = failure.error;
    this.#failures += 1;
    const isOver = this.#failures >= FAILURES_MAX || this.#isLate;
    if (isOver || !retryable || code === 'OVERLOADED') this.fail(failure);
    else calls.backOff(this.#failures, next);
  }

  protected fail(failure: ErrorReply): void {
    const { code, definite } = failure.error;
    if (this.mayHaveCommitted && code !== 'OP_MISMATCH')
      this.pending.answer(
        definite ? refusals.outcomeUnknown(`the commit was not confirmed: ${quoteCause(failure.error)}`) : failure,
      );
    // An unanswered lock changes no value.
    else
      this.pending.answer(
        definite && !(code === 'TIMEOUT' && this.#wasDelayed && this.#isLate) ? failure : this.#timeoutError(),
      );
  }

  get #isLate(): boolean {
    return this.deps.calls.timeLeft(this.#lockDeadlineMs) === 0;
  }

  #timeoutError(): ErrorReply {
    return refusals.timeout(
      this.#wasDelayed
        ? 'other transactions or a backup did not release the keys'
        : 'not enough replicas answered the transaction',
    );
  }

  #loadSlot(use: (view: SlotView | ErrorReply) => void): void {
    if (this.#needsQuorumSlotRead) this.deps.slots.read(this.slot, this.pending.deadlineMs, use);
    else this.deps.slots.local(this.slot, use);
  }

  /**
   * Whether the local copy of the slot shows this request's commit. A failure is found again, with its details, and
   * the record of an idempotency key ends a repeat by itself (rule T10).
   */
  #seemsCommitted({ window }: SlotView): boolean {
    const { operation, idempotencyKey } = this.pending.request;
    return idempotencyKey === null && window?.find(operation.id)?.applied === true;
  }

  #replay(view: SlotView): void {
    this.#needsQuorumSlotRead = true;
    this.deps.slots.replay(view, this.decision(), this.pending.deadlineMs, (reply) => {
      if (isBlocked(reply)) return this.attempt();
      if (reply.kind === 'mutated' || isMismatch(reply)) {
        // The client dates its next writes after this ballot, which must therefore not be older than the locks.
        const time = view.slot.commits
          .flatMap(({ writes }) => writes)
          .reduce((newest, { stamp }) => Math.max(newest, stamp.time), this.deps.context.links.now());
        return this.onDecided({ ...reply, accepted: maxBallot(reply.accepted, { ...reply.accepted, time }) }, []);
      }
      this.mayHaveCommitted ||= !this.isReadOnly;
      this.retry(reply as ErrorReply);
    });
  }

  #isPaused({ slot }: SlotView): boolean {
    if (slot.mark === null || this.items.every(({ write }) => write === null)) return false;
    return isPaused(slot, this.deps.context.links.now());
  }

  /** Rule T11. */
  #readTwice(division: ItemsToLockOrCheck): void {
    this.#attempts += 1;
    this.#validation.readFirst(division, (first) => {
      if (first.kind !== 'valid') return this.#onInvalid(first);
      this.#validation.validate(division, (second) => {
        if (second.kind !== 'valid') return this.#onInvalid(second);
        this.onValidated(concatStepReplies(first.reads, second.reads));
      });
    });
  }

  #lock(division: ItemsToLockOrCheck, generation: number): void {
    const { calls, context, slots } = this.deps;
    const { slot, pending } = this;
    const retries = this.#attempts++;
    // A repeated attempt keeps the age of its transaction (rule T16).
    const { time, incarnation } =
      retries === 0 ? calls.newId('') : context.mint.backdated(pending.request.operation.id.time);
    // An attempt of another replica must survive the cancellation of those that the slot's first replica has left.
    const isStandIn = pending.replicas[0] !== context.self.node;
    const attempt = { time, incarnation, slot, generation: isStandIn ? generation + 1 : generation };
    const items = division.locked;
    // A node that has only just begun to coordinate has no recent slot writes.
    const writeMs = Math.floor(Math.max(slots.writeMs, context.replica.syncMs));
    const roundTripMs = Math.max(farthestMs(context, pending.replicas), writeMs);
    let locks: LockReplies | undefined;
    let first: Verdict | undefined;
    const proceed = (): void => {
      if (locks === undefined || first === undefined) return;
      if (locks.every(isLocked)) this.#validate(attempt, division, locks, first);
      else this.#onNotLocked(items, locks, first);
    };
    const [contended, newKeys, deadlineMs] = [this.#contended, this.#newKeys, this.#lockDeadlineMs];
    this.#runLockRound({ attempt, retries, roundTripMs, items, contended, newKeys, deadlineMs }, (replies) => {
      locks = replies;
      proceed();
    });
    this.#validation.readFirst(division, (verdict) => {
      first = verdict;
      proceed();
    });
  }

  /** Calls `done` with the replies, unless a read shows meanwhile that the transaction fails (rule T19). */
  #runLockRound(plan: LockPlan, done: (replies: LockReplies) => void): void {
    const { deps, items } = this;
    const { contended, deadlineMs } = plan;
    let watch: RefusalWatch | undefined;
    const round = new LockRound(deps, plan, (replies) => {
      watch?.stop();
      done(replies);
    });
    if (round.waits)
      watch = new RefusalWatch(deps.context.clock, deps.calls, {
        items,
        contended,
        deadlineMs,
        isLockSent: (item) => round.isSent(item),
        onFailure: (item, found) => {
          round.abandon();
          this.onMismatch(items.indexOf(item), found);
        },
      });
    watch?.start();
    round.start();
  }

  #onNotLocked(items: readonly LockItem[], replies: LockReplies, first: Verdict): void {
    const refused = replies.filter((reply) => reply !== undefined && !isLocked(reply)) as ErrorReply[];
    const mismatches = refused.filter(isMismatch);
    // A failed check is final by itself, whereas a refused increment has yet to be confirmed.
    const mismatch = mismatches.find(({ counter }) => counter === undefined) ?? mismatches[0];
    if (mismatch !== undefined) return this.onMismatch(this.items.indexOf(items[replies.indexOf(mismatch)]!), mismatch);
    if (first.kind === 'mismatch') return this.#onInvalid(first);
    const failure = refused.find((reply) => !isBlocked(reply));
    if (failure !== undefined) return this.retry(failure);
    const blocked = items.filter((_, at) => replies[at]?.kind === 'error').map(({ key }) => key);
    for (const [at, reply] of replies.entries())
      if (isLocked(reply) && reply.existed === false) this.#newKeys.add(items[at]!.key);
    if (this.#contended.length === 0) this.deps.slots.takeOwnership(this.slot, this.pending.deadlineMs);
    this.#contended = [...new Set([...this.#contended, ...blocked])];
    this.attemptAfterConflict();
  }

  #validate(
    attempt: TransactionAttempt,
    division: ItemsToLockOrCheck,
    locks: readonly MutateReply[],
    first: Verdict,
  ): void {
    const { locked } = division;
    const conclude = (verdict: Verdict): void => {
      if (verdict.kind === 'valid')
        return this.#onLocked(attempt, locked, locks, concatStepReplies(locks, verdict.reads));
      this.deps.releases.abort(
        attempt,
        locked.map(({ key }) => key),
      );
      this.#onInvalid(verdict);
    };
    if (first.kind === 'valid') this.#validation.validate(division, conclude);
    else conclude(first);
  }

  /** Call without locks. */
  #onInvalid(verdict: Exclude<Verdict, { kind: 'valid' }>): void {
    if (verdict.kind === 'error') return this.retry(verdict);
    if (verdict.kind === 'mismatch') return this.onMismatch(this.items.indexOf(verdict.item), verdict.found);
    this.#wasDelayed = true;
    this.#validation.failed();
    this.#validation.waitFor(verdict.blocked, (next) =>
      next.kind === 'valid' ? this.attempt() : this.#onInvalid(next),
    );
  }

  #onLocked(
    attempt: TransactionAttempt,
    items: readonly LockItem[],
    locks: readonly MutateReply[],
    steps: StepReplies,
  ): void {
    const keys = items.map(({ key }) => key);
    const writes: StampedKey[] = [];
    for (const [index, { key, write }] of items.entries())
      if (write !== null) writes.push({ key, stamp: locks[index]!.version });
    this.deps.releases.activate(attempt);
    this.onLocked(items, locks, (failure) => {
      const locked = { attempt, keys, entry: { attempt, writes }, decision: this.decision(), steps, isSent: false };
      if (failure === undefined) this.#commit(locked);
      else this.#giveUp(locked, failure);
    });
  }

  #commit(locked: LockedAttempt): void {
    const { slots, releases, context } = this.deps;
    const { attempt, entry, decision } = locked;
    const { deadlineMs } = this.pending;
    this.#loadSlot((view) => {
      if (view.kind === 'error') return this.#giveUp(locked, view);
      if (locked.isSent && commitOf(view.slot, attempt) !== undefined) {
        this.mayHaveCommitted = true;
        return slots.lookUp(this.slot, decision, deadlineMs, (reply) => this.#onCommitReply(locked, reply));
      }
      if (this.#seemsCommitted(view)) return this.#giveUp(locked);
      if (view.slot.generation > attempt.generation) return this.#onCancelled(locked);
      if (this.#isPaused(view) || (this.#isLate && !this.mayHaveCommitted)) return this.#giveUp(locked);
      const refusal = slotRefusal(context, this.pending);
      if (refusal !== undefined) return this.#giveUp(locked, refusal);
      const released = releases.droppable(view);
      locked.isSent = true;
      // By the caller's clock, so that the caller's next write is later whatever this node's clock says.
      const committedAt =
        this.pending.request.operation.id.time + 1_000 * (context.clock.monotonicMs() - this.pending.startedMs);
      slots.replace(
        view,
        withCommit(view.slot, entry, released, context.links.now()),
        decision,
        deadlineMs,
        (reply) => {
          if (reply.kind !== 'mutated' || reply.receipt.replayed) return this.#onCommitReply(locked, reply);
          releases.dropped(this.slot, released);
          releases.complete(this.slot, entry, locked.keys, undefined, committedAt);
          this.onDecided(reply, locked.steps);
        },
      );
    });
  }

  /** Handles every result but a new commit. A replayed commit may be that of another attempt. */
  #onCommitReply(locked: LockedAttempt, reply: Reply): void {
    this.#needsQuorumSlotRead = true;
    if (isBlocked(reply)) return this.#commit(locked);
    if (reply.kind === 'mutated' || isMismatch(reply)) {
      this.deps.releases.recover(locked.attempt, locked.keys);
      return this.onDecided(reply, locked.steps);
    }
    const failure = reply as ErrorReply;
    if (failure.error.definite) return this.#giveUp(locked, failure);
    // A commit that only checks keys has an outcome too, which a later look-up would report.
    this.mayHaveCommitted ||= !this.isReadOnly;
    this.#failures += 1;
    if (this.#failures < FAILURES_MAX) this.#commit(locked);
    else this.#giveUp(locked, failure);
  }

  /**
   * Retries an attempt that was cancelled. This counts as a failed validation, so that later attempts lock their
   * checked keys. Two attempts then cannot keep cancelling each other.
   */
  #onCancelled(locked: LockedAttempt): void {
    this.#wasDelayed = true;
    this.#validation.failed();
    this.#giveUp(locked);
  }

  #giveUp({ attempt, keys, isSent }: LockedAttempt, failure?: ErrorReply): void {
    if (isSent) this.deps.releases.recover(attempt, keys);
    else this.deps.releases.abort(attempt, keys);
    if (failure === undefined) this.attempt();
    else this.retry(failure);
  }
}
