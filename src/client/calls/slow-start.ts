/**
 * Limits the writes in flight after an outage of all nodes. Restarted nodes are slow, and could not even refuse all the
 * writes that waited for them in the time that those have left.
 */
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import type { Call } from '../call.js';

/** Property 2: the limit starts here, and grows by one with each success. */
const INITIAL_LIMIT = 32;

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

  admits(call: Call, nowMs: number): boolean {
    if (nowMs >= this.#untilMs || !call.mutates || call.unresolved > 0 || call.traffic === 'lease') return true;
    if (this.#inFlight.size < this.#limit) this.#inFlight.add(call);
    if (this.#inFlight.has(call)) return true;
    this.#untilMs = nowMs + TOTAL_TIMEOUT_MS;
    return false;
  }

  ended(call: Call, hasSucceeded: boolean): void {
    if (this.#inFlight.size > 0 && this.#inFlight.delete(call) && hasSucceeded) this.#limit += 1;
  }
}
