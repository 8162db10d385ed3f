/** The load that all clients of one process share, because they have one event loop and often the same callers. */
import type { Backlog } from '../core/limits/overload-detector.js';
import type { Clock } from '../ports/clock.js';

/** Less time than this is carried over to the next iteration, so that a light load schedules almost no callbacks. */
const MEASURED_MIN_MS = 2;
/** A reply that takes longer was interrupted by a pause of the process, which says nothing about the load. */
const REPLY_MAX_MS = 10;
/** Sending a call and resuming its caller take about as long as handling its reply. */
const CALL_TO_REPLY_RATIO = 2;
/** How long the last iteration's time stays valid. */
const MEMORY_MS = 500;
/** The backlog's peaks are compared over intervals of this length. */
const INTERVAL_MS = 50;
const GROWTH_MEMORY_MS = 2_000;

export class ProcessLoad {
  readonly backlog: Backlog = { count: 0 };
  #currentMs = 0;
  #lastMs = 0;
  #lastEndedAtMs = -Infinity;
  #interval = { peak: 0, previousPeak: 0, endsAtMs: 0 };
  #risesAtMs: readonly [earlier: number, latest: number] = [-Infinity, -Infinity];

  constructor(private readonly clock: Clock) {}

  /**
   * Returns how long calls wait for the event loop to handle other calls. Unlike the event loop's lag, this excludes
   * the application's own work, which fewer calls in flight would not shorten.
   */
  queuedMs(nowMs: number): number {
    return CALL_TO_REPLY_RATIO * Math.max(this.#currentMs, nowMs - this.#lastEndedAtMs < MEMORY_MS ? this.#lastMs : 0);
  }

  /** Whether the backlog's peak has risen twice lately. A burst or a fixed number of callers raises it only once. */
  isGrowing(nowMs: number): boolean {
    return nowMs - this.#risesAtMs[0] < GROWTH_MEMORY_MS;
  }

  called(nowMs: number): void {
    if (nowMs >= this.#interval.endsAtMs)
      this.#interval = { peak: 0, previousPeak: this.#interval.peak, endsAtMs: nowMs + INTERVAL_MS };
    const { peak, previousPeak } = this.#interval;
    const { count } = this.backlog;
    if (count > previousPeak && peak <= previousPeak) this.#risesAtMs = [this.#risesAtMs[1], nowMs];
    this.#interval.peak = Math.max(peak, count);
  }

  handledReplies(count: number, durationMs: number): void {
    const wasMeasuring = this.#currentMs >= MEASURED_MIN_MS;
    this.#currentMs += Math.min(durationMs, count * REPLY_MAX_MS);
    if (!wasMeasuring && this.#currentMs >= MEASURED_MIN_MS) this.clock.defer(this.#endIteration);
  }

  readonly #endIteration = (): void => {
    this.#lastMs = this.#currentMs;
    this.#lastEndedAtMs = this.clock.monotonicMs();
    this.#currentMs = 0;
  };
}
