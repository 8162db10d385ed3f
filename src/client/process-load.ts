/** The load that all clients of one process share, because they have one event loop. */
import type { Clock } from '../ports/clock.js';

/** Property 1: less time is carried over to the next iteration, so that a light load schedules almost no callbacks. */
const MEASURED_MIN_MS = 2;
/**
 * Property 2: what a call costs the process, relative to handling its reply. It includes sending the call, resuming its
 * caller, and garbage collection, which gets slower the more results one iteration creates.
 */
const CALL_TO_REPLY_RATIO = 5;

export class ProcessLoad {
  #currentMs = 0;
  #lastMs = 0;
  #lastEndedAtMs = -Infinity;

  constructor(private readonly clock: Clock) {}

  /**
   * Returns how long calls wait for the event loop to handle other calls. Unlike the event loop's lag, this excludes
   * the application's own work, which fewer calls in flight would not shorten.
   */
  queuedMs(nowMs: number): number {
    const lastMs = nowMs - this.#lastEndedAtMs < CALL_TO_REPLY_RATIO * this.#lastMs ? this.#lastMs : 0;
    return CALL_TO_REPLY_RATIO * Math.max(this.#currentMs, lastMs);
  }

  handledReplies(durationMs: number): void {
    const wasMeasuring = this.#currentMs >= MEASURED_MIN_MS;
    this.#currentMs += durationMs;
    if (!wasMeasuring && this.#currentMs >= MEASURED_MIN_MS) this.clock.defer(this.#endIteration);
  }

  readonly #endIteration = (): void => {
    this.#lastMs = this.#currentMs;
    this.#lastEndedAtMs = this.clock.monotonicMs();
    this.#currentMs = 0;
  };
}
