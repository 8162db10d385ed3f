/** The load that all clients of one process share, because they have one event loop. */
import type { Clock } from '../ports/clock.js';

/** Property 1: less time than this is carried over to the next iteration, so that a light load schedules almost no callbacks. */
const MEASURED_MIN_MS = 2;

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
    // Sending a call and resuming its caller take about as long as handling its reply.
    return 2 * Math.max(this.#currentMs, nowMs - this.#lastEndedAtMs < 2 * this.#lastMs ? this.#lastMs : 0);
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
