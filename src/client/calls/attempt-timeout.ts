/**
 * Decides how long the client waits for one node before it tries another. A node that is answering is slow, not dead,
 * so an attempt's timeout starts again with each sign that the node is completing such calls.
 */
import { PIPE_HEARTBEAT_MS, RETRY_ATTEMPTS, TIMEOUT_SCALING_FROM_CALLS } from '../../core/defaults.js';
import { scaledTimeoutMs } from '../../core/limits/scaled-timeout.js';
import { earliestTimeoutMs, oldestSentMs, type CallAttempt, type Call } from '../call.js';

/** How much shorter a node's timeout is than the client's, so that the node's error arrives in time. */
const ANSWER_MARGIN = { ms: 50, share: 0.1 };
/** A working node may use this much of a call's remaining time. The rest is left for a retry on another node. */
const NODE_TIME_FRACTION = 0.7;
const NODE_TIME_MAX_MS = 8_000;

/**
 * Sets the timeouts of an attempt as it is sent. The node needs longer for a frame with many `calls` or `bytes`, and
 * the last attempt gets all of the call's remaining time.
 */
export function setTimeouts(attempt: CallAttempt, attemptTimeoutMs: number, calls: number, bytes: number): void {
  const { call, channel, sentMs } = attempt;
  const leftMs = call.deadlineMs - sentMs;
  const scaledMs = call.tries < RETRY_ATTEMPTS ? scaledTimeoutMs(attemptTimeoutMs, calls, bytes) : leftMs;
  const usualMs = Math.max(attemptTimeoutMs, Math.min(scaledMs, leftMs));
  const longMs = Math.max(usualMs, Math.min(leftMs * NODE_TIME_FRACTION, NODE_TIME_MAX_MS));
  attempt.waitLimitMs = call.waitsAtPrimary ? longMs : usualMs;
  const isCommit = call.waitsAtPrimary && call.mutates;
  // A retry would lose the call's place in a queue for a lock or for capacity, and a delayed call has no time for one.
  const mayQueue = isCommit || channel.queuedMs > 0 || call.concurrency > TIMEOUT_SCALING_FROM_CALLS;
  const isDelayed = (call.wasQueued || call.tries > 1 || call.failure !== null) && leftMs - longMs < attemptTimeoutMs;
  const workingMs = mayQueue || isDelayed ? leftMs : longMs;
  // A node that does not report its load shows that it is alive only by answering within the attempt's timeout.
  const nodeMs = Math.min(leftMs, channel.activity.reportsLoad ? workingMs : attempt.waitLimitMs);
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
  const patienceMs = call.mutates ? NODE_TIME_FRACTION * (call.deadlineMs - sentMs) : 0;
  if (nowMs - sentMs >= Math.min(patienceMs, NODE_TIME_MAX_MS) && channel.activity.wasOvertaken(attempt)) return true;
  return nowMs - channel.activity.lastAnsweredMs(attempt) >= attemptTimeoutMs;
}

/** Returns when to check the call's attempts next. Attempts with an extended timeout are checked at each heartbeat. */
export function nextCheckMs(call: Call, attemptTimeoutMs: number, nowMs: number): number {
  const dueMs = earliestTimeoutMs(call);
  const againMs = nowMs + PIPE_HEARTBEAT_MS;
  return Math.min(dueMs > nowMs ? dueMs : againMs, Math.max(oldestSentMs(call) + attemptTimeoutMs, againMs));
}
