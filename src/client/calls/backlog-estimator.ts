/**
 * Decides whether a queued call can still finish before its deadline. A write that is in flight at its deadline has an
 * unknown outcome, while one that is still queued fails definitely. So fewer calls are kept in flight as the deadline
 * approaches, which also lets each of them finish sooner.
 */

/** The calls in flight must be able to finish even if the cluster becomes this many times slower. */
const SAFETY_FACTOR = 3;
/** The length of the moving average, as a fraction of the number of calls in flight. */
const AVERAGE_WINDOW_FRACTION = 0.25;

export class BacklogEstimator {
  /** The average time between call completions (1 / throughput, by Little's law). 0 until a call has finished. */
  #msPerCall = 0;
  #fastestMs = 0;
  #samples = 0;

  /** Records a call that took `latencyMs` as one of `concurrency` calls in flight. */
  record(latencyMs: number, concurrency: number): void {
    this.#samples += 1;
    const averaged = Math.max(1, Math.min(this.#samples, concurrency * AVERAGE_WINDOW_FRACTION));
    this.#msPerCall += (latencyMs / concurrency - this.#msPerCall) / averaged;
    if (this.#samples === 1 || latencyMs < this.#fastestMs) this.#fastestMs = latencyMs;
  }

  /**
   * Returns whether the next queued call is likely to finish within `leftMs`. The safety factor is skipped if the whole
   * queue can finish in that time. An idle client always sends, so that a pessimistic estimate gets corrected.
   */
  maySend(leftMs: number, inFlight: number, queued: number): boolean {
    return inFlight === 0 || this.canFinish(Math.min((inFlight + 1) * SAFETY_FACTOR, inFlight + queued), leftMs);
  }

  /** Whether this many calls finish within `leftMs` at the measured throughput. */
  canFinish(calls: number, leftMs: number): boolean {
    return leftMs >= Math.max(this.#fastestMs, calls * this.#msPerCall);
  }
}
