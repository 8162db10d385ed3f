/** Decides how long a call may wait in the client, for a rate limit or for a retry. */
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import { CONTENDED_LATENCY_MS, timeReserveMs } from '../../core/limits/time-reserve.js';
import type { Call } from '../call.js';

export class WaitDeadlines {
  /** When a call that had waited for a rate limit was last answered. */
  #lastProgressAtMs = -Infinity;

  answered(call: Call, nowMs: number): void {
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
    return call.deadlineMs - reserveMs(call);
  }

  /**
   * Returns when the call must stop retrying. A write that is known not to be applied stops early to keep it so, because
   * a cluster that has just refused it, or has just restarted, is slow.
   */
  latestRetryMs(call: Call): number {
    const { mutates, unresolved, deadlineMs, startedMs } = call;
    if (!mutates || unresolved > 0) return deadlineMs;
    return deadlineMs - Math.max(reserveMs(call), timeReserveMs(deadlineMs - startedMs, CONTENDED_LATENCY_MS));
  }

  /** Ends a wait. Returns false if too little time is left to send the call. */
  resume(call: Call, nowMs: number): boolean {
    call.wasRateLimited = true;
    if (!isTimeoutSuspended(call)) return nowMs <= this.latestMs(call);
    call.restartTimeout(nowMs);
    return true;
  }
}

function reserveMs(call: Call): number {
  return timeReserveMs(call.deadlineMs - call.startedMs, call.flow!.serviceMsOf(call));
}

/**
 * Returns whether the call's timeout is suspended during a rate limit wait. Never true for a write that may have been
 * applied, because its operation ID has a limited lifetime.
 */
function isTimeoutSuspended({ restartedTimeoutMs, mutates, unresolved }: Call): boolean {
  return restartedTimeoutMs > 0 && (!mutates || unresolved === 0);
}
