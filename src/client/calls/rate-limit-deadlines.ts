/** Decides how long a call may wait for a rate limit, whether the client's or a node's. */
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import type { CallAttempt, Call } from '../call.js';

/** The time that must remain to send a write after a rate limit wait. Capped at a quarter of the write's timeout. */
const WRITE_MARGIN_MS = 250;
const WRITE_MARGIN_FRACTION = 0.25;
/**
 * After a rate limit wait, a write also needs this multiple of the recent peak write latency before its deadline,
 * within the bounds below.
 */
const LATENCY_FACTOR = 3;
const WRITE_MARGIN_MIN_MS = 30;
const WRITE_MARGIN_MAX_MS = 2_000;
const PEAK_LATENCY_DECAY = 0.95;

export class RateLimitDeadlines {
  #writeLatencyMs = 0;
  /** When a call that had waited for a rate limit was last answered. */
  #lastProgressAtMs = -Infinity;

  answered({ call, sentMs }: CallAttempt, nowMs: number): void {
    if (call.mutates) this.#writeLatencyMs = Math.max(nowMs - sentMs, this.#writeLatencyMs * PEAK_LATENCY_DECAY);
    if (call.wasRateLimited) this.#lastProgressAtMs = nowMs;
  }

  /** Extends the deadline of a batch or scan to one default timeout after the latest reply to a rate-limited call. */
  extended(deadlineMs: number): number {
    return Math.max(deadlineMs, this.#lastProgressAtMs + TOTAL_TIMEOUT_MS);
  }

  /** Returns when the call must stop waiting. A write sent later could time out in flight, with an unknown outcome. */
  latestMs(call: Call): number {
    if (isTimeoutSuspended(call)) return Infinity;
    if (!call.mutates || call.unresolved > 0) return call.deadlineMs;
    const fixedMs = Math.min(WRITE_MARGIN_MS, (call.deadlineMs - call.startedMs) * WRITE_MARGIN_FRACTION);
    const measuredMs = Math.min(WRITE_MARGIN_MAX_MS, this.#writeLatencyMs * LATENCY_FACTOR);
    return call.deadlineMs - Math.max(WRITE_MARGIN_MIN_MS, fixedMs, measuredMs);
  }

  /** Ends a wait. Returns false if too little time is left to send the call. */
  resume(call: Call, nowMs: number): boolean {
    call.wasRateLimited = true;
    if (!isTimeoutSuspended(call)) return nowMs <= this.latestMs(call);
    call.restartTimeout(nowMs);
    return true;
  }
}

/**
 * Returns whether the call's timeout is suspended during a rate limit wait. Never true for a write that may have been
 * applied, because its operation ID has a limited lifetime.
 */
function isTimeoutSuspended({ restartedTimeoutMs, mutates, unresolved }: Call): boolean {
  return restartedTimeoutMs > 0 && (!mutates || unresolved === 0);
}
