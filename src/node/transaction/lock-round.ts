/** Locks the keys of one attempt, and plans the next one after a conflict (docs/protocol.md rules T5 and T16). */
import type { MutateReply, Reply } from '../../core/requests/request.js';
import { PRIORITY_HOLD_MS, type TransactionAttempt, type Lock } from '../../core/register/intent.js';
import { isBlocked, isMismatch } from '../../core/transaction/transaction-replies.js';
import type { InternalCalls } from './internal-calls.js';
import type { IntentReleaser } from './releases.js';

const HOLD_MIN_MS = 250;
const HOLD_MAX_MS = 2_000;
/** The round trips from a lock to its release, if the keys and the slot are all new. */
const HOLD_ROUND_TRIPS = 6;
/**
 * The most keys that an attempt locks one at a time, waiting for each. After a conflict, a transaction with at most
 * this many keys locks them that way even if they were not blocked.
 */
const ORDERED_KEYS_MAX = 4;
/**
 * After this many attempts, a transaction with more than `ORDERED_KEYS_MAX` keys gets priority, which lets it cancel
 * younger attempts.
 */
const ATTEMPTS_BEFORE_PRIORITY = 2;

export interface LockItem extends Pick<Lock, 'expect' | 'write'> {
  readonly key: string;
}

export interface LockPlan {
  readonly attempt: TransactionAttempt;
  /** The number of earlier attempts, including those without locks. */
  readonly retries: number;
  readonly roundTripMs: number;
  /** In key order. */
  readonly items: readonly LockItem[];
  /** The keys on which earlier attempts were blocked. */
  readonly contended: readonly string[];
  /** The keys that earlier attempts locked, and that had no value. */
  readonly newKeys: ReadonlySet<string>;
  readonly deadlineMs: number;
}

/** The reply for each item, or undefined if its lock was not sent or the round did not wait for it. */
export type LockReplies = readonly (Reply | undefined)[];

export function isLocked(reply: Reply | undefined): reply is MutateReply {
  return reply?.kind === 'mutated';
}

/**
 * Takes the waiting locks one at a time, and no lock before the waiting locks of lower keys. An attempt therefore waits
 * only while it holds lower keys, which prevents deadlock. An attempt with priority waits for all keys at once, and
 * cancels younger ones. Unless it gets every lock, the round releases its keys.
 */
export class LockRound {
  readonly #hasPriority: boolean;
  readonly #holdMs: number;
  /** The indexes of the items that are locked one at a time. */
  readonly #ordered: readonly number[];
  readonly #sent = new Set<LockItem>();
  readonly #replies: (Reply | undefined)[];
  #left: number;
  #isAbandoned = false;

  /** @param done - not called after `abandon` */
  constructor(
    private readonly deps: { readonly calls: InternalCalls; readonly releases: IntentReleaser },
    private readonly plan: LockPlan,
    private readonly done: (replies: LockReplies) => void,
  ) {
    const { retries, roundTripMs, items, contended } = plan;
    const isWide = items.length > ORDERED_KEYS_MAX;
    this.#hasPriority = isWide && (retries >= ATTEMPTS_BEFORE_PRIORITY || contended.length > ORDERED_KEYS_MAX);
    this.#holdMs = this.#hasPriority
      ? PRIORITY_HOLD_MS
      : Math.min(HOLD_MIN_MS * 2 ** retries + HOLD_ROUND_TRIPS * roundTripMs, HOLD_MAX_MS);
    this.#ordered = this.#hasPriority || contended.length === 0 ? [] : orderedIndexes(plan);
    this.#replies = items.map(() => undefined);
    this.#left = items.length;
  }

  /** Whether a lock of this round may wait for another attempt. */
  get waits(): boolean {
    return this.#hasPriority || this.#ordered.length > 0;
  }

  start(): void {
    if (this.#left === 0) this.done(this.#replies);
    else this.#lockFrom(0);
  }

  isSent(item: LockItem): boolean {
    return this.#sent.has(item);
  }

  /** Sends no more locks, and releases the keys. A release also removes a waiting lock from its queue (rule T7). */
  abandon(): void {
    const { attempt, items } = this.plan;
    this.#isAbandoned = true;
    const held = items.filter((item, at) => this.#sent.has(item) && mayHold(this.#replies[at]));
    this.deps.releases.abort(
      attempt,
      held.map(({ key }) => key),
    );
  }

  #lockFrom(position: number): void {
    const { items } = this.plan;
    const next = this.#ordered[position];
    // A wide transaction does not hold all its lower keys while it waits.
    const end = next === undefined ? items.length : items.length > ORDERED_KEYS_MAX ? 0 : next;
    for (let index = 0; index < end; index += 1) if (!this.isSent(items[index]!)) this.#lock(index, this.#hasPriority);
    if (next !== undefined) this.#lock(next, true, () => this.#lockFrom(position + 1));
  }

  #lock(index: number, waits: boolean, next?: () => void): void {
    if (this.#isAbandoned) return;
    const { calls, releases } = this.deps;
    const { attempt, items, deadlineMs } = this.plan;
    const { key, expect, write } = items[index]!;
    this.#sent.add(items[index]!);
    calls.lock(key, { kind: 'lock', attempt, holdMs: this.#holdMs, waits, write, expect }, deadlineMs, (reply) => {
      // The lock may have been applied after its release.
      if (this.#isAbandoned) return mayHold(reply) ? releases.abort(attempt, [key]) : undefined;
      const endsEarly = !isLocked(reply) && this.#hasWaitingLock;
      this.#replies[index] = reply;
      this.#left -= 1;
      if (this.#left > 0 && !endsEarly) return next?.();
      if (!this.#replies.every(isLocked)) this.abandon();
      this.done(this.#replies);
    });
  }

  /** Whether a lock that may wait is still unanswered. */
  get #hasWaitingLock(): boolean {
    return this.#hasPriority || this.#ordered.some((index) => this.#replies[index] === undefined);
  }
}

/** Whether a lock that was sent may hold its key. */
function mayHold(reply: Reply | undefined): boolean {
  return reply === undefined || (!isBlocked(reply) && !isMismatch(reply));
}

/** New keys are rarely contended. Locking them in parallel shortens the time for which a contended key is held. */
function orderedIndexes({ items, contended, newKeys }: LockPlan): number[] {
  const isOrdered = ({ key }: LockItem): boolean =>
    contended.includes(key) || (items.length <= ORDERED_KEYS_MAX && !newKeys.has(key));
  return [...items.keys()].filter((index) => isOrdered(items[index]!));
}
