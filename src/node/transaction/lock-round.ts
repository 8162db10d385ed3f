/** Locks the keys of one attempt, and plans the next one after a conflict (docs/protocol.md rules T5 and T16). */
import type { MutateReply, Reply } from '../../core/requests/request.js';
import { PRIORITY_HOLD_MS, type TransactionAttempt, type Lock } from '../../core/register/intent.js';
import type { InternalCalls } from './internal-calls.js';

const HOLD_MIN_MS = 250;
const HOLD_MAX_MS = 2_000;
/** The round trips from a lock to its release, if the keys and the slot are all new. */
const HOLD_ROUND_TRIPS = 6;
/**
 * The most keys that an attempt locks one at a time, waiting for each. After a conflict, a transaction with at most
 * this many keys locks all of them that way.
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

interface LockPlan {
  readonly attempt: TransactionAttempt;
  /** The number of earlier attempts, including those without locks. */
  readonly retries: number;
  readonly roundTripMs: number;
  /** In key order. */
  readonly items: readonly LockItem[];
  /** The keys on which earlier attempts were blocked. */
  readonly contended: readonly string[];
  readonly deadlineMs: number;
}

/** The reply for each item, or undefined if its lock was not sent. */
export type LockReplies = readonly (Reply | undefined)[];

export function isLocked(reply: Reply | undefined): reply is MutateReply {
  return reply?.kind === 'mutated';
}

/**
 * Takes the waiting locks one at a time, and then all others at once. An attempt therefore waits only while it holds
 * lower keys, which prevents deadlock. An attempt with priority waits for all keys at once, and cancels younger ones.
 */
export function lockKeys(calls: InternalCalls, plan: LockPlan, done: (replies: LockReplies) => void): void {
  const { attempt, retries, roundTripMs, items, contended, deadlineMs } = plan;
  const isWide = items.length > ORDERED_KEYS_MAX;
  const hasPriority = isWide && (retries >= ATTEMPTS_BEFORE_PRIORITY || contended.length > ORDERED_KEYS_MAX);
  const holdMs = hasPriority
    ? PRIORITY_HOLD_MS
    : Math.min(HOLD_MIN_MS * 2 ** retries + HOLD_ROUND_TRIPS * roundTripMs, HOLD_MAX_MS);
  const ordered =
    hasPriority || contended.length === 0
      ? []
      : [...items.keys()].filter((index) => !isWide || contended.includes(items[index]!.key));
  const replies = new Array<Reply | undefined>(items.length).fill(undefined);
  let left = items.length;
  const lock = (index: number, waits: boolean, next?: () => void): void => {
    const { key, expect, write } = items[index]!;
    calls.step(key, { kind: 'lock', attempt, holdMs, waits, write, expect }, deadlineMs, (reply) => {
      replies[index] = reply;
      left -= 1;
      if (left === 0 || (next !== undefined && !isLocked(reply))) done(replies);
      else next?.();
    });
  };
  const lockFrom = (position: number): void => {
    if (position < ordered.length) return lock(ordered[position]!, true, () => lockFrom(position + 1));
    for (let index = 0; index < items.length; index += 1) if (!ordered.includes(index)) lock(index, hasPriority);
  };
  if (left === 0) done(replies);
  else lockFrom(0);
}
