/** Holds the requests that wait for a transaction's lock, oldest first (docs/protocol.md rules T7 and T16). */
import { compareBallots, type Ballot } from '../../core/register/ballot.js';
import {
  INTENT_LIFETIME_MS,
  isOlderAttempt,
  sameAttempt,
  sameIntent,
  type AttemptId,
  type Intent,
  type TransactionAttempt,
} from '../../core/register/intent.js';
import { isLockRefused } from '../../core/register/mutation.js';
import { slotKey } from '../../core/transaction/slot.js';
import type { RecordStep } from '../replica/record-watcher.js';
import type { TickListener } from '../requests/calls-in-progress.js';
import type { IntentWaiter } from '../requests/coordinator-context.js';
import type { TransactionContext } from './context.js';

interface LockedKey {
  intent: Intent;
  /** When to recover the intent. Infinity while the recovery runs. */
  recoverAtMs: number;
  /** Whether the local record has moved on from the intent. */
  isReleased: boolean;
  waiters: IntentWaiter[];
}

export class IntentWaits implements TickListener {
  readonly #keys = new Map<string, LockedKey>();

  /** @param recover - runs rule T6, and calls `done` whether or not that succeeded */
  constructor(
    private readonly context: () => TransactionContext,
    readonly recover: (key: string, intent: Pick<Intent, 'attempt'>, done: () => void) => void,
  ) {}

  get hasWaiters(): boolean {
    return this.#keys.size > 0;
  }

  add(key: string, intent: Intent, seenAt: Ballot, waiter: IntentWaiter): void {
    const { replica } = this.context();
    const { waiters } = this.#lockedKey(key, intent);
    waiters.splice(waiters.findLastIndex(({ positionMs }) => positionMs <= waiter.positionMs) + 1, 0, waiter);
    // The release may have arrived while the request's round was in flight, or have been part of that round.
    replica.newest(key, (after) => {
      if (compareBallots(after.accepted, seenAt) >= 0) this.changed({ key, after });
    });
  }

  changed({ key, after }: Pick<RecordStep, 'key' | 'after'>): void {
    if (this.#keys.size === 0) return;
    const locked = this.#keys.get(key);
    if (locked === undefined || locked.isReleased || sameIntent(locked.intent, after.state?.intent ?? null)) return;
    locked.isReleased = true;
    this.context().clock.defer(() => this.resumeIfReleased(key));
  }

  resumeIfReleased(key: string): void {
    if (this.#keys.size === 0) return;
    const locked = this.#keys.get(key);
    if (locked?.isReleased === true) this.#resume(key, locked, false);
  }

  cancelLock(key: string, attempt: AttemptId): void {
    const waiters = this.#keys.get(key)?.waiters ?? [];
    const index = waiters.findIndex(({ lock }) => lock !== undefined && sameAttempt(lock.attempt, attempt));
    if (index >= 0) waiters.splice(index, 1)[0]!.timeOut();
  }

  tick(nowMs: number): void {
    for (const [key, locked] of [...this.#keys]) {
      const late = locked.waiters.filter(({ deadlineMs }) => nowMs >= deadlineMs);
      if (late.length > 0) locked.waiters = locked.waiters.filter(({ deadlineMs }) => nowMs < deadlineMs);
      for (const waiter of late) waiter.timeOut();
      if (locked.isReleased || locked.recoverAtMs === Infinity) continue;
      if (nowMs < locked.recoverAtMs && !isPreempted(locked) && !this.#isHeldBySlowNode(locked.intent)) continue;
      locked.recoverAtMs = Infinity;
      this.recover(key, locked.intent, () => {
        if (this.#keys.get(key) === locked) this.#resume(key, locked, !locked.isReleased);
      });
    }
    if (this.#keys.size === 0) this.context().calls.ends(this);
  }

  #isHeldBySlowNode({ attempt, recoverAt }: Intent): boolean {
    const { clock, links } = this.context();
    return this.#isOfSlowNode(attempt, clock.monotonicMs() - INTENT_LIFETIME_MS + (recoverAt - links.now()) / 1_000);
  }

  /** Goes by the time of the lock, because a repeated attempt has the time of its transaction at any coordinator. */
  #isOfSlowNode({ slot }: TransactionAttempt, lockedMs: number): boolean {
    const { links, ring } = this.context();
    return links.ranking.beganAtSlowNode(ring.replicasOf(slotKey(slot)), lockedMs);
  }

  #lockedKey(key: string, intent: Intent): LockedKey {
    const { clock, calls } = this.context();
    const known = this.#keys.get(key);
    if (known !== undefined) return known;
    const locked = { intent, recoverAtMs: clock.monotonicMs() + intent.holdMs, isReleased: false, waiters: [] };
    this.#keys.set(key, locked);
    calls.begins(this);
    return locked;
  }

  /**
   * Resumes the waiters in order. Once one of them has locked the key again, the writes behind it keep waiting. A lock
   * that a slow node has left gets no turn, because it would only have to be recovered.
   */
  #resume(key: string, locked: LockedKey, mayBeStale: boolean): void {
    const { replica } = this.context();
    let next: Intent | null = null;
    this.#keys.delete(key);
    for (const waiter of this.#refusedLocksFirst(key, locked.waiters.splice(0))) {
      if (waiter.lock !== undefined && this.#isOfSlowNode(waiter.lock.attempt, waiter.startedMs)) waiter.timeOut();
      else if (next !== null && waiter.isWrite) this.#lockedKey(key, next).waiters.push(waiter);
      else {
        waiter.resume(mayBeStale);
        const intent = mayBeStale ? null : (replica.cachedNewest(key)?.state?.intent ?? null);
        // A waiter that has moved to another coordinator says nothing about those behind it (rule 32e).
        const hasLocked =
          intent !== null && waiter.lock !== undefined && sameAttempt(waiter.lock.attempt, intent.attempt);
        next = hasLocked || this.#keys.has(key) ? intent : null;
      }
    }
  }

  /** A lock that will be refused does not hold the key. The local record only orders the locks; each runs its round. */
  #refusedLocksFirst(key: string, waiters: readonly IntentWaiter[]): readonly IntentWaiter[] {
    const { replica, links } = this.context();
    const state = replica.cachedNewest(key)?.state;
    if (state == null || state.intent !== null || state.isDamaged || state.isExpired(links.now())) return waiters;
    const refused = new Set(waiters.filter(({ lock }) => lock !== undefined && isLockRefused(state, lock)));
    return [...refused, ...waiters.filter((waiter) => !refused.has(waiter))];
  }
}

function isPreempted({ intent, waiters }: LockedKey): boolean {
  return waiters.some(({ priority }) => priority !== undefined && isOlderAttempt(priority, intent.attempt));
}
