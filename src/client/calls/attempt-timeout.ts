/**
 * Decides how long the client waits for one node before it tries another. A node that is answering is slow, not dead,
 * so an attempt's timeout starts again with each sign that the node is completing such calls.
 */
import { PIPE_HEARTBEAT_MS, RETRY_ATTEMPTS } from '../../core/defaults.js';
import { scaledTimeoutMs } from '../../core/limits/scaled-timeout.js';
import { earliestTimeoutMs, oldestSentMs, type CallAttempt, type Call } from '../call.js';

/** How much shorter a node's timeout is than the client's, so that the node's error arrives in time. */
const ANSWER_MARGIN = { ms: 50, share: 0.1 };
/** A working node without a queue may use this much of a call's remaining time. The rest is left for another node. */
const NODE_TIME_FRACTION = 0.7;
const NODE_TIME_MAX_MS = 8_000;

/**
 * Sets the timeout of an attempt as it is sent. The node needs longer for a frame with many `calls` or `bytes`, and
 * the last attempt gets all of the call's remaining time.
 */
export function setWaitLimit(attempt: CallAttempt, attemptTimeoutMs: number, calls: number, bytes: number): void {
  const { call, sentMs } = attempt;
  const leftMs = call.deadlineMs - sentMs;
  const scaledMs = call.tries < RETRY_ATTEMPTS ? scaledTimeoutMs(attemptTimeoutMs, calls, bytes) : leftMs;
  const usualMs = Math.max(attemptTimeoutMs, Math.min(scaledMs, leftMs));
  attempt.waitLimitMs = call.waitsAtPrimary ? Math.max(usualMs, patienceMs(attempt)) : usualMs;
}

/** Sets how much time the node has for an attempt that is being uploaded. */
export function setNodeTimeout(attempt: CallAttempt, nowMs: number): void {
  const { call, channel } = attempt;
  const leftMs = call.deadlineMs - nowMs;
  // Property 1: a call may wait in a node's queue for all of its time. But a node that does not report its load shows
  // that it is alive only by answering, and a read's timeout also bounds its wait for a reservation.
  const mayQueue = channel.activity.reportsLoad && (call.mutates || !call.waitsAtPrimary);
  const nodeMs = mayQueue ? leftMs : Math.min(leftMs, attempt.waitLimitMs);
  attempt.request.timeoutMs = Math.max(1, Math.ceil(nodeMs - Math.min(ANSWER_MARGIN.ms, nodeMs * ANSWER_MARGIN.share)));
}

/**
 * Returns whether the attempt has timed out. An unresponsive node gets no extra time for large values or bursts. While
 * a slow frame is moving, an attempt may use half of the call's remaining time, which leaves the other half for a node
 * with a faster link.
 */
export function hasAttemptTimedOut(attempt: CallAttempt, attemptTimeoutMs: number, nowMs: number): boolean {
  const { call, channel, sentMs, waitLimitMs } = attempt;
  if (nowMs - channel.progressMs < attemptTimeoutMs && nowMs - sentMs < call.deadlineMs - nowMs) return false;
  const isLast = call.tries >= RETRY_ATTEMPTS;
  if (nowMs - sentMs < (channel.isSilent && !isLast ? attemptTimeoutMs : waitLimitMs)) return false;
  // The node is working, but not on this call. A write waits longer, because its retry would compete with it.
  const isOverdue = nowMs - sentMs >= patienceMs(attempt);
  if ((isOverdue || !call.mutates) && channel.activity.wasOvertaken(attempt)) return true;
  // Without a queue or a lock to explain the wait, only replies to such calls show that its turn is coming.
  const isUnexplained = isOverdue && !call.waitsAtPrimary && channel.queuedMs === 0;
  const signMs = isUnexplained ? channel.activity.lastReplyMs(attempt) : channel.activity.lastAnsweredMs(attempt);
  return nowMs - signMs >= attemptTimeoutMs;
}

function patienceMs({ call, sentMs }: CallAttempt): number {
  return Math.min(NODE_TIME_FRACTION * (call.deadlineMs - sentMs), NODE_TIME_MAX_MS);
}

/** Returns when to check the call's attempts next. Attempts with an extended timeout are checked at each heartbeat. */
export function nextCheckMs(call: Call, attemptTimeoutMs: number, nowMs: number): number {
  const dueMs = earliestTimeoutMs(call);
  const againMs = nowMs + PIPE_HEARTBEAT_MS;
  return Math.min(dueMs > nowMs ? dueMs : againMs, Math.max(oldestSentMs(call) + attemptTimeoutMs, againMs));
}
