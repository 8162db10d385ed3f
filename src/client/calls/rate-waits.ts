/** Decides how long a call may wait for a rate limit, whether the client's or a node's. */
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import type { CallAttempt, Call } from '../call.js';

/** A write that waited needs this much time left, or a quarter of its timeout if that is less. */
const RESERVE_MS = 250;
const RESERVE_SHARE = 0.25;
/** It also needs this multiple of the recent peak write latency, within the bounds below. */
const LATENCY_FACTOR = 3;
const RESERVE_MIN_MS = 30;
const RESERVE_MAX_MS = 2_000;
const PEAK_DECAY = 0.95;

export class RateWaits {
  #writeLatencyMs = 0;
  /** When a call that had waited for a rate limit was last answered. */
  #progressMs = -Infinity;

  answered({ call, sentMs }: CallAttempt, nowMs: number): void {
    if (call.mutates) this.#writeLatencyMs = Math.max(nowMs - sentMs, this.#writeLatencyMs * PEAK_DECAY);
    if (call.wasRateLimited) this.#progressMs = nowMs;
  }

  /** Returns the deadline of bulk work, restarted at the last progress under a rate limit. */
  extended(deadlineMs: number): number {
    return Math.max(deadlineMs, this.#progressMs + TOTAL_TIMEOUT_MS);
  }

  /** Returns when the call must stop waiting. A write sent later could time out in flight, with an unknown outcome. */
  latestMs(call: Call): number {
    if (isTimeoutSuspended(call)) return Infinity;
    if (!call.mutates || call.unresolved > 0) return call.deadlineMs;
    const fixedMs = Math.min(RESERVE_MS, (call.deadlineMs - call.startedMs) * RESERVE_SHARE);
    const measuredMs = Math.min(RESERVE_MAX_MS, this.#writeLatencyMs * LATENCY_FACTOR);
    return call.deadlineMs - Math.max(RESERVE_MIN_MS, fixedMs, measuredMs);
  }

  /** Ends a wait. Returns false if too little time is left to send the call. */
  resume(call: Call, nowMs: number): boolean {
    call.wasRateLimited = true;
    if (!isTimeoutSuspended(call)) return nowMs <= this.latestMs(call);
    call.restartTimeout(nowMs);
    return true;
  }
}

/** A write that may have been applied keeps its deadline, because its operation ID has a limited lifetime. */
function isTimeoutSuspended({ restartedTimeoutMs, mutates, unresolved }: Call): boolean {
  return restartedTimeoutMs > 0 && (!mutates || unresolved === 0);
}
