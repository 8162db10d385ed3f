/** Computes attempt timeouts: how long the client waits for one node before it tries another. */
import { PIPE_HEARTBEAT_MS, RETRY_ATTEMPTS } from '../../core/defaults.js';
import { scaledTimeoutMs } from '../../core/limits/scaled-timeout.js';
import { earliestTimeoutMs, oldestSentMs, type CallAttempt, type Call } from '../call.js';
import { hasLargePayload } from './admission-queue.js';

/**
 * How much shorter a node's timeout is than the client's, so that the node's error arrives in time. Capped at 10% of
 * the timeout.
 */
const ANSWER_MARGIN_MS = 50;
/** The attempt timeout of a call that waits for other clients' reservations or locks. */
const LOCK_WAIT_TIMEOUT_MS = 8_000;
/**
 * The fraction of a call's remaining time that one attempt may spend waiting for reservations or locks. The rest is
 * left for a retry on another node.
 */
const LOCK_WAIT_TIME_FRACTION = 0.7;

/**
 * Returns the timeout of a new attempt, in milliseconds. A large write gets extra time for all large values in flight.
 * The last attempt gets all of the call's remaining time.
 */
export function timeoutForAttempt(call: Call, attemptTimeoutMs: number, leftMs: number, largeBytes: number): number {
  const waitLimitMs = scaledTimeoutMs(attemptTimeoutMs, 1, hasLargePayload(call) ? largeBytes : 0);
  if (call.waitsAtPrimary)
    return Math.max(waitLimitMs, Math.min(leftMs * LOCK_WAIT_TIME_FRACTION, LOCK_WAIT_TIMEOUT_MS));
  return call.tries < RETRY_ATTEMPTS ? waitLimitMs : Math.max(waitLimitMs, leftMs);
}

/** Extends an attempt's timeout if it is sent in a large batch, which the node needs longer to process. */
export function extendTimeoutForBatch(attempt: CallAttempt, attemptTimeoutMs: number, calls: number): void {
  const waitLimitMs = Math.min(scaledTimeoutMs(attemptTimeoutMs, calls, 0), attempt.call.deadlineMs - attempt.sentMs);
  if (waitLimitMs <= attempt.waitLimitMs) return;
  attempt.waitLimitMs = waitLimitMs;
  attempt.request = { ...attempt.request, timeoutMs: serverTimeoutMs(waitLimitMs) };
}

/**
 * Returns whether the attempt has timed out. An unresponsive node gets no extra time for large values or bursts. A
 * read's timeout restarts whenever the node sends a large value, because the reply may be queued behind such values.
 * While a slow frame is moving, an attempt may use half of the call's remaining time, which leaves the other half for
 * a node with a faster link.
 */
export function hasAttemptTimedOut(
  { call, channel, sentMs, waitLimitMs }: CallAttempt,
  attemptTimeoutMs: number,
  nowMs: number,
): boolean {
  if (nowMs - channel.progressMs < attemptTimeoutMs && nowMs - sentMs < call.deadlineMs - nowMs) return false;
  const isLast = call.tries >= RETRY_ATTEMPTS;
  const sinceMs = call.mutates ? sentMs : Math.max(sentMs, channel.largeMs);
  return nowMs - sinceMs >= (channel.isSilent && !isLast ? attemptTimeoutMs : waitLimitMs);
}

/** Returns when to check the call's attempts next. Attempts with an extended timeout are checked at each heartbeat. */
export function nextCheckMs(call: Call, attemptTimeoutMs: number, nowMs: number): number {
  const dueMs = earliestTimeoutMs(call);
  const againMs = nowMs + PIPE_HEARTBEAT_MS;
  return Math.min(dueMs > nowMs ? dueMs : againMs, Math.max(oldestSentMs(call) + attemptTimeoutMs, againMs));
}

/**
 * Returns the timeout to send to the node. It is shorter than the client's, so that the node's error arrives in time.
 */
export function serverTimeoutMs(waitedMs: number): number {
  return Math.max(1, Math.ceil(waitedMs - Math.min(ANSWER_MARGIN_MS, waitedMs / 10)));
}
