/**
 * Tells lasting overload from a backlog that will clear. A burst raises the backlog once, and callers that wait for
 * their replies keep it constant. Only arrivals above capacity raise it to a new maximum again and again.
 */

/** Arrivals minus completions. Refused work stays counted, so that refusing does not hide the overload. */
export interface Backlog {
  count: number;
}

const INTERVAL_MS = 100;
/** Growth is lasting once this many intervals have set a maximum, and over when none has for the time below. */
const GROWING_INTERVALS_MIN = 3;
const CALM_MS = 500;
/** A backlog that merely fluctuates can set a few maxima, but they add less than this share of the waiting requests. */
const GROWTH_SHARE_MIN = 0.4;
/** Work that arrives more slowly than the last overload was served is not shed, because such a slowdown passes. */
const RATE_MEMORY_MS = { arrivals: 200, completions: 5_000 };

/** A moving average of work per millisecond. */
class Rate {
  perMs = 0;
  /** The work since the last update. */
  pending = 0;

  constructor(private readonly memoryMs: number) {}

  update(elapsedMs: number): void {
    this.perMs += (this.pending / elapsedMs - this.perMs) * (1 - Math.exp(-elapsedMs / this.memoryMs));
    this.pending = 0;
  }
}

export class OverloadDetector {
  readonly #arrivalRate = new Rate(RATE_MEMORY_MS.arrivals);
  readonly #completionRate = new Rate(RATE_MEMORY_MS.completions);
  #ratesAtMs = -Infinity;
  #backlog = 0;
  #maxBacklog = 0;
  /** The backlogs after the first interval of the current growth, which may have been a burst. */
  #base = { own: 0, shared: 0 };
  #completions = 0;
  #growingIntervals = 0;
  #grewAtMs = 0;
  #intervalEndsAtMs = 0;
  #isOverloaded = false;

  /** @param shared - The backlog of all queues with the same callers. It does not grow if callers only change queues. */
  constructor(private readonly shared: Backlog = { count: 0 }) {}

  /** Whether the backlog has grown lately. */
  get isGrowing(): boolean {
    return this.#growingIntervals > 0;
  }

  /** Starts measuring from the current backlog. */
  reset(nowMs: number): void {
    this.#backlog = this.#maxBacklog = this.#completions = this.#growingIntervals = 0;
    this.#intervalEndsAtMs = nowMs + INTERVAL_MS;
  }

  arrived(cost: number): void {
    this.#arrivalRate.pending += cost;
    this.#backlog += 1;
    this.shared.count += 1;
  }

  completed(cost: number, nowMs: number): void {
    this.#updateRates(nowMs);
    if (this.#isOverloaded) this.#completionRate.pending += cost;
    this.#backlog -= 1;
    this.shared.count -= 1;
    this.#completions += 1;
  }

  /**
   * Returns whether to shed now: the overload is lasting, and is still adding to the backlog.
   * @param isOverdue - whether one of the `waiting` requests has waited long enough for an overload to count as lasting
   */
  check(nowMs: number, waiting: number, isOverdue: boolean): boolean {
    this.#updateRates(nowMs);
    const isAtMaximum = this.#backlog > this.#maxBacklog;
    // Growth without any completion is an outage, which may end before the deadlines. It extends the interval.
    if (nowMs >= this.#intervalEndsAtMs && (this.#completions > 0 || !isAtMaximum)) {
      this.#intervalEndsAtMs = nowMs + INTERVAL_MS;
      this.#completions = 0;
      if (isAtMaximum) this.#recordGrowth(nowMs);
      // A slight overload sets a maximum only now and then, but its queue never clears.
      else if (nowMs - this.#grewAtMs >= CALM_MS && (this.#isOverloaded || !isOverdue)) this.#endGrowth();
    }
    const growth = Math.min(this.#maxBacklog - this.#base.own, this.shared.count - this.#base.shared);
    this.#isOverloaded ||=
      isOverdue && this.#growingIntervals >= GROWING_INTERVALS_MIN && growth >= GROWTH_SHARE_MIN * waiting;
    return this.#isOverloaded && isAtMaximum && this.#arrivalRate.perMs > this.#completionRate.perMs;
  }

  #updateRates(nowMs: number): void {
    const elapsedMs = nowMs - this.#ratesAtMs;
    if (elapsedMs < INTERVAL_MS) return;
    this.#ratesAtMs = nowMs;
    this.#arrivalRate.update(elapsedMs);
    this.#completionRate.update(elapsedMs);
  }

  #recordGrowth(nowMs: number): void {
    this.#maxBacklog = this.#backlog;
    this.#grewAtMs = nowMs;
    if (++this.#growingIntervals === 1) this.#base = { own: this.#backlog, shared: this.shared.count };
  }

  #endGrowth(): void {
    this.#growingIntervals = 0;
    this.#isOverloaded = false;
    // An old maximum must not hide the next overload.
    this.#maxBacklog = (this.#maxBacklog + this.#backlog) / 2;
  }
}
