/**
 * Limits the writes in flight after an outage of all nodes. Restarted nodes are slow, and could not even refuse all the
 * writes that waited for them in the time that those have left.
 */
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import type { Call } from '../call.js';

/** The limit grows by one with each success. */
const INITIAL_LIMIT = 32;
/** In a larger backlog, a write is sent only within this share of its timeout. */
const LARGE_BACKLOG = { calls: 256, timeoutShare: 0.5 };

export class SlowStart {
  readonly #inFlight = new Set<Call>();
  #limit = INITIAL_LIMIT;
  /** Slow start lasts while writes wait for it. */
  #untilMs = -Infinity;

  /** Call this while no node is connected, or none is serving. */
  restart(nowMs: number): void {
    this.#limit = INITIAL_LIMIT;
    this.#untilMs = nowMs + TOTAL_TIMEOUT_MS;
  }

  /** @param backlog - the number of admitted calls, including those that wait here */
  admit(call: Call, nowMs: number, backlog: number): 'send' | 'wait' | 'fail' {
    if (nowMs >= this.#untilMs || !call.mutates || call.unresolved > 0 || call.traffic === 'lease') return 'send';
    const lateAtMs = call.startedMs + LARGE_BACKLOG.timeoutShare * (call.deadlineMs - call.startedMs);
    // A late refusal shows that the nodes are still starting or busy, so a smaller backlog is too much for them.
    const wasRefusedLate = call.last !== null && call.last.sentMs > lateAtMs;
    const backlogMax = wasRefusedLate ? this.#limit : Math.max(LARGE_BACKLOG.calls, this.#limit);
    if (nowMs > lateAtMs && backlog > backlogMax) return 'fail';
    if (this.#inFlight.size < this.#limit) this.#inFlight.add(call);
    if (this.#inFlight.has(call)) return 'send';
    this.#untilMs = nowMs + TOTAL_TIMEOUT_MS;
    return 'wait';
  }

  ended(call: Call, hasSucceeded: boolean): void {
    if (this.#inFlight.size > 0 && this.#inFlight.delete(call) && hasSucceeded) this.#limit += 1;
  }
}
