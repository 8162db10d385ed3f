/** How long one node may take before another one is asked. */
import { PIPE_BEAT_MS, RETRY_ATTEMPTS } from '../../core/defaults.js';
import { attemptTime } from '../../core/limits/attempt-time.js';
import { firstDue, oldestOut, type Attempt, type Call } from '../call.js';
import { isLarge } from './gate.js';

/** How much earlier than the client a node gives up, where a tenth of its time is no less. */
const ANSWER_MARGIN_MS = 50;

/**
 * Time for the answer to an attempt that is sent now, in milliseconds. A large value takes its time, and so do those
 * before it. After the last attempt nobody else is asked, so that it has what is left of the call's time.
 */
export function patienceWith(call: Call, attemptTimeoutMs: number, leftMs: number, largeBytes: number): number {
  const patienceMs = attemptTime(attemptTimeoutMs, 1, isLarge(call) ? largeBytes : 0);
  return call.tries < RETRY_ATTEMPTS ? patienceMs : Math.max(patienceMs, leftMs);
}

/** How many calls go to a node together is known only when they leave. */
export function allowForBurst(attempt: Attempt, attemptTimeoutMs: number, calls: number): void {
  const patienceMs = Math.min(attemptTime(attemptTimeoutMs, calls, 0), attempt.call.deadlineMs - attempt.sentMs);
  if (patienceMs <= attempt.patienceMs) return;
  attempt.patienceMs = patienceMs;
  attempt.request = { ...attempt.request, timeoutMs: timeForNode(patienceMs) };
}

/**
 * A node that has fallen silent gets no more time for a large value, or a burst, than for one small one. Of one that sends
 * large values it is not known how many more of them it has to send before this answer.
 */
export function isLate(
  { call, carrier, sentMs, patienceMs }: Attempt,
  attemptTimeoutMs: number,
  nowMs: number,
): boolean {
  const isLast = call.tries >= RETRY_ATTEMPTS;
  const sinceMs = call.mutates ? sentMs : Math.max(sentMs, carrier.largeMs);
  return nowMs - sinceMs >= (carrier.isSilent && !isLast ? attemptTimeoutMs : patienceMs);
}

/** When to look at the attempts of a call again: once one is late, and now and then at those for which there is more time. */
export function nextLook(call: Call, attemptTimeoutMs: number, nowMs: number): number {
  const dueMs = firstDue(call);
  const againMs = nowMs + PIPE_BEAT_MS;
  return Math.min(dueMs > nowMs ? dueMs : againMs, Math.max(oldestOut(call) + attemptTimeoutMs, againMs));
}

/** How much of its time a node is told; it can then still say what kept it, and is not taken for one that says nothing. */
export function timeForNode(waitedMs: number): number {
  return Math.max(1, Math.ceil(waitedMs - Math.min(ANSWER_MARGIN_MS, waitedMs / 10)));
}
