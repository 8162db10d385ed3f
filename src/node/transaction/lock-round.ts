/** Locks the keys of one attempt (docs/protocol.md rule T5). */
import type { Reply } from '../../core/request.js';
import type { Attempt, Lock } from '../../core/register/intent.js';
import type { InternalCalls } from './internal-calls.js';

export interface LockItem extends Pick<Lock, 'expect' | 'write'> {
  readonly key: string;
}

interface LockPlan {
  readonly attempt: Attempt;
  readonly holdMs: number;
  /** In key order. */
  readonly items: readonly LockItem[];
  /** The indexes of the items whose locks wait, in ascending order. */
  readonly contended: readonly number[];
  readonly deadlineMs: number;
}

/** The reply for each item, or undefined if its lock was not sent. */
export type LockReplies = readonly (Reply | undefined)[];

/**
 * Takes the waiting locks one at a time, and then all others at once. An attempt therefore waits only while it holds
 * lower keys, which prevents deadlock.
 */
export function lockKeys(calls: InternalCalls, plan: LockPlan, done: (replies: LockReplies) => void): void {
  const { attempt, holdMs, items, contended, deadlineMs } = plan;
  const replies = new Array<Reply | undefined>(items.length).fill(undefined);
  let left = items.length;
  const lock = (index: number, waits: boolean, next?: () => void): void => {
    const { key, expect, write } = items[index]!;
    calls.step(key, { kind: 'lock', attempt, holdMs, waits, write, expect }, deadlineMs, (reply) => {
      replies[index] = reply;
      left -= 1;
      if (left === 0 || (waits && reply.kind !== 'mutated')) done(replies);
      else next?.();
    });
  };
  const lockFrom = (position: number): void => {
    if (position < contended.length) return lock(contended[position]!, true, () => lockFrom(position + 1));
    for (let index = 0; index < items.length; index += 1) if (!contended.includes(index)) lock(index, false);
  };
  if (left === 0) done(replies);
  else lockFrom(0);
}
