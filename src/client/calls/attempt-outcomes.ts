/** Feeds the outcome of each attempt into its node's circuit breaker and load score, and into the hedge delay. */
import { STRAGGLER_BYTES_MAX, STRAGGLERS_MAX } from '../../core/defaults.js';
import type { CallAttempt } from '../call.js';
import { ListEntry } from '../timer-wheel.js';
import type { ErrorCode, ErrorDetails } from '../../core/errors.js';
import type { Reply } from '../../core/requests/request.js';
import { isFinalErrorCode } from '../failures.js';
import type { Hedging } from './hedging.js';

/**
 * What an attempt shows about its node's health.
 * - `answered`: the node served the request.
 * - `refused`: the node is up but declined, for example under overload. A success for the breaker; latency is ignored.
 * - `slow`: the attempt timed out while the node was working. Counts for the latency, but not for the breaker.
 * - `failed`: the attempt timed out.
 * - `lost`: the connection broke.
 * - `nothing`: the attempt shows nothing about the node.
 */
export type AttemptOutcome = 'answered' | 'refused' | 'slow' | 'failed' | 'lost' | 'nothing';

/**
 * Errors caused by the rest of the cluster, such as a missing quorum. They do not count against the responding node.
 */
const CLUSTER_ERROR_CODES: readonly ErrorCode[] = [
  'UNAVAILABLE',
  'TIMEOUT',
  'OUTCOME_UNKNOWN',
  'CLOCK_SKEW',
  'STALE_EPOCH',
];

export function classifyReply(reply: Reply): AttemptOutcome {
  if (reply.kind !== 'error') return 'answered';
  const { code } = reply.error;
  if (CLUSTER_ERROR_CODES.includes(code)) return 'nothing';
  return isFinalErrorCode(code) ? 'answered' : 'refused';
}

/** Records the `retryAfterMs` of a throttled or overloaded node, so that reads avoid the node for that long. */
export function recordRetryAfter({ channel }: CallAttempt, { code, retryAfterMs }: ErrorDetails, nowMs: number): void {
  if (retryAfterMs === undefined || (code !== 'THROTTLED' && code !== 'OVERLOADED')) return;
  channel.heldUntilMs = Math.max(channel.heldUntilMs, nowMs + retryAfterMs);
}

/** Records the outcome of an attempt. Returns false if an outcome was already recorded. */
export function recordAttemptOutcome(
  attempt: CallAttempt,
  verdict: AttemptOutcome,
  nowMs: number,
  hedging: Hedging,
): boolean {
  const { lease, channel, call } = attempt;
  if (lease === null) return false;
  attempt.lease = null;
  const latencyMs = nowMs - attempt.sentMs;
  switch (verdict) {
    case 'answered':
      lease.succeed(nowMs);
      // Clear the node's "no quorum" mark only after the mark has expired. A success that arrives sooner may have been
      // produced before the node lost its quorum.
      if (nowMs >= channel.cutOffUntilMs) channel.cutOffUntilMs = -Infinity;
      // Time spent waiting for a reservation or a lock says nothing about the node's speed.
      if (call.waitsAtPrimary) channel.load.abandoned();
      else channel.load.answered(latencyMs, nowMs);
      if (attempt.previous === null && !call.waitsAtPrimary) hedging.observe(call, latencyMs, nowMs);
      return true;
    case 'refused':
      lease.succeed(nowMs);
      channel.load.abandoned();
      return true;
    case 'slow':
    case 'failed':
      if (verdict === 'slow') lease.release(nowMs);
      else lease.fail(nowMs);
      channel.load.answered(latencyMs, nowMs);
      if (attempt.previous === null && !call.waitsAtPrimary) hedging.observe(call, latencyMs, nowMs);
      return true;
    case 'lost':
      lease.fail(nowMs);
      channel.load.abandoned();
      return true;
    case 'nothing':
      lease.release(nowMs);
      channel.load.abandoned();
      return true;
  }
}

export class Straggler extends ListEntry {
  constructor(readonly attempt: CallAttempt) {
    super();
  }
}

/**
 * Counts attempts that are still unanswered after their call has ended. They are tracked until their own timeout,
 * because the circuit breaker needs to know whether the node ever replies.
 */
export class Stragglers {
  #count = 0;
  #bytes = 0;

  /** Starts tracking the attempt. Returns undefined if the count or byte limit has been reached. */
  take(attempt: CallAttempt): Straggler | undefined {
    const { bytes } = attempt.call;
    if (this.#count >= STRAGGLERS_MAX || this.#bytes + bytes > STRAGGLER_BYTES_MAX) return undefined;
    this.#count += 1;
    this.#bytes += bytes;
    return new Straggler(attempt);
  }

  /** Stops tracking an attempt whose timeout has passed. */
  drop({ attempt }: Straggler): void {
    this.#count -= 1;
    this.#bytes -= attempt.call.bytes;
  }
}
