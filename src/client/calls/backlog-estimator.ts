/**
 * Decides whether a queued call can still finish before its deadline. A write that is in flight at its deadline has an
 * unknown outcome, while one that is still queued fails definitely. So fewer calls are kept in flight as the deadline
 * approaches, which also lets each of them finish sooner.
 */

/** Property 2: the calls in flight must be able to finish even if the cluster becomes this many times slower. */
const SAFETY_FACTOR = 3;
/** Property 2: the length of the moving average, as a fraction of the number of calls in flight. */
const AVERAGE_WINDOW_FRACTION = 0.25;

export class BacklogEstimator {
  /** The average time between call completions (1 / throughput, by Little's law). 0 until a call has finished. */
  #msPerCall = 0;
  #fastestMs = 0;
  #samples = 0;

  /** @param isExtendable - whether each answer moves the deadline */
  constructor(private readonly isExtendable: boolean) {}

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
    if (inFlight === 0) return true;
    // Calls that hardly delay each other would not finish sooner if there were fewer, so a long batch would only crawl.
    const factor = this.isExtendable && inFlight * this.#msPerCall < 2 * this.#fastestMs ? 1 : SAFETY_FACTOR;
    const calls = Math.min((inFlight + 1) * factor, inFlight + queued);
    return leftMs >= Math.max(this.#fastestMs, calls * this.#msPerCall);
  }
}
