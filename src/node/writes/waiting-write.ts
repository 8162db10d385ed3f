/** The order and the deadlines of writes that wait for a transaction's lock (docs/protocol.md rules T7 and T16). */
import { PRIORITY_HOLD_MS } from '../../core/register/intent.js';
import { isLockOrRelease } from '../../core/register/operation.js';
import type { MutateRequest } from '../../core/requests/request.js';
import type { IntentWaiter } from '../requests/coordinator-context.js';
import type { WriteContext } from './context.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { farthestMs } from '../requests/replica-distance.js';

/** The time that a write needs after the wait, apart from its round trips. */
const WRITE_MARGIN_MS = 100;

type PendingWrite = PendingRequest<MutateRequest>;

export function queuePosition(
  { clock, links }: WriteContext,
  { request }: PendingWrite,
): Pick<IntentWaiter, 'positionMs' | 'priority'> {
  const { mutation } = request.operation;
  // Plain writes go first, because they do not hold the key.
  if (mutation.kind !== 'lock') return { positionMs: -Infinity };
  // A repeated attempt has the time of its transaction, which therefore keeps its place.
  const { attempt, holdMs } = mutation;
  return {
    positionMs: clock.monotonicMs() - (links.now() - attempt.time) / 1_000,
    priority: holdMs < PRIORITY_HOLD_MS ? undefined : attempt,
  };
}

/** Returns when the write stops waiting, so that its result still reaches a node that has forwarded it. */
export function waitDeadlineMs(context: WriteContext, { request, replicas, deadlineMs }: PendingWrite): number {
  return deadlineMs - Math.min(WRITE_MARGIN_MS + 2 * farthestMs(context, replicas), request.timeoutMs / 4);
}

/**
 * Gives a resumed write time for its round, even past its deadline. The SDK accepts a late reply, whereas its retry
 * would find that the other waiters have pushed the write out of the window.
 */
export function withTimeToFinish({ clock, attemptTimeoutMs }: WriteContext, pending: PendingWrite): PendingWrite {
  const { request, startedMs } = pending;
  const timeoutMs = clock.monotonicMs() - startedMs + Math.min(request.timeoutMs, attemptTimeoutMs());
  if (timeoutMs <= request.timeoutMs || isLockOrRelease(request.operation.mutation)) return pending;
  const extended = pending.attempt({ ...request, timeoutMs }, (reply) => pending.answer(reply));
  extended.unreachable = pending.unreachable;
  return extended;
}
