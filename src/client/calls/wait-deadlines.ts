/** Decides how long a call may wait in the client, for a rate limit, for admission or for a retry. */
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import { CALL_CLASSES, type CallAttempt, type Call } from '../call.js';
import { CONTENDED_LATENCY_MS, timeReserveMs } from './time-reserve.js';

/** A peak latency shrinks by this factor with each later reply, and is forgotten after the time below. */
const PEAK_LATENCY_DECAY = 0.98;
const PEAK_MEMORY_MS = 2_000;

export class WaitDeadlines {
  /** The recent peak latency of each class of call. */
  readonly #peaks = CALL_CLASSES.map(() => ({ ms: 0, atMs: 0 }));
  /** When a call that had waited for a rate limit was last answered. */
  #lastProgressAtMs = -Infinity;

  answered({ call, sentMs }: CallAttempt, nowMs: number): void {
    const peak = this.#peaks[call.classIndex]!;
    peak.ms *= PEAK_LATENCY_DECAY;
    if (nowMs - sentMs >= peak.ms || nowMs - peak.atMs > PEAK_MEMORY_MS) {
      peak.ms = nowMs - sentMs;
      peak.atMs = nowMs;
    }
    if (call.wasRateLimited) this.#lastProgressAtMs = nowMs;
  }

  /** A call that an overloaded node refused would have taken at least as long to succeed. */
  refused({ call, sentMs }: CallAttempt, nowMs: number): void {
    const peak = this.#peaks[call.classIndex]!;
    if (nowMs - sentMs >= peak.ms) [peak.ms, peak.atMs] = [nowMs - sentMs, nowMs];
  }

  /** Returns the time that must remain to send the call, with this share of the margin above its expected latency. */
  reserveMs({ classIndex, deadlineMs, startedMs }: Call, marginShare = 1): number {
    const peak = this.#peaks[classIndex]!;
    const latencyMs = startedMs - peak.atMs > PEAK_MEMORY_MS ? 0 : peak.ms;
    const timeoutMs = deadlineMs - startedMs;
    const fullMs = Math.max(timeReserveMs(timeoutMs, latencyMs), Math.min(timeoutMs / 2, 2 * latencyMs));
    return fullMs - Math.max(0, fullMs - latencyMs) * (1 - marginShare);
  }

  /** Extends the deadline of a batch or scan to one default timeout after the latest reply to a rate-limited call. */
  extended(deadlineMs: number): number {
    return Math.max(deadlineMs, this.#lastProgressAtMs + TOTAL_TIMEOUT_MS);
  }

  /** Returns when the call must stop waiting. A write sent later could time out in flight, with an unknown outcome. */
  latestMs(call: Call): number {
    if (isTimeoutSuspended(call)) return Infinity;
    if (!call.mutates || call.unresolved > 0) return call.deadlineMs;
    return call.deadlineMs - this.reserveMs(call);
  }

  /**
   * Returns when the call must stop retrying. A write that is known not to be applied stops early to keep it so, because
   * a cluster that has just refused it, or has just restarted, is slow.
   */
  latestRetryMs(call: Call): number {
    const { mutates, unresolved, deadlineMs, startedMs } = call;
    if (!mutates || unresolved > 0) return deadlineMs;
    return deadlineMs - Math.max(this.reserveMs(call), timeReserveMs(deadlineMs - startedMs, CONTENDED_LATENCY_MS));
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
