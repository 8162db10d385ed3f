/**
 * A limit on the work in flight that follows the queueing delay. By Little's law, the work that keeps that delay at its
 * target is the throughput times the latency at the target. Each finished request yields one such estimate, and moves
 * the limit towards it (as in FAST TCP, Wei et al. 2006).
 */

export interface LimitSettings {
  /** The limit until there is evidence for another, in the units of work-cost.ts. */
  readonly initial: number;
  readonly min: number;
  /** The queueing delay at which the limit holds steady. */
  readonly targetMs: number;
}

/** One finished request. */
export interface LatencySample {
  readonly latencyMs: number;
  /** The part of the latency that the request spent queueing. */
  readonly queuedMs: number;
}

/** Below this share of the target, the limit doubles in each round trip, however long a round trip takes. */
const UNCONGESTED_SHARE = 0.25;
/** Every estimate gets this share of the minimum on top, so that limits which share a bottleneck become equal. */
const HEADROOM_SHARE = 0.25;
/** A request raises the limit by its own cost, or by this share of it soon after a late request. */
const CAUTIOUS_GROWTH = 0.25;
/** A lowered limit is out of date after this long without a late request. */
const CONGESTION_MEMORY_MS = 1_000;
/** Requests arrive in batches, so the peak concurrency is remembered for about four round trips. */
const PEAK_DECAY = 0.25;

export class AdaptiveLimit {
  value: number;
  #scale = 1;
  #peakConcurrency = 0;
  #congestedAtMs = -Infinity;

  constructor(private readonly settings: LimitSettings) {
    this.value = settings.initial;
  }

  get initial(): number {
    return this.settings.initial * this.#scale;
  }

  /** Multiplies the initial and the minimum limit. */
  setScale(scale: number): void {
    this.#scale = scale;
    this.value = Math.max(Math.min(this.value, this.#testedMax), this.settings.min * scale);
  }

  /** Records a request of this `cost` that ran while `concurrency` units of work were in flight. */
  record(cost: number, concurrency: number, { latencyMs, queuedMs }: LatencySample, nowMs: number): void {
    const { targetMs, min } = this.settings;
    const isUncongested = queuedMs < UNCONGESTED_SHARE * targetMs;
    const ratio = isUncongested ? 2 : (Math.max(0, latencyMs - queuedMs) + targetMs) / Math.max(latencyMs, queuedMs);
    const goal = concurrency * Math.min(2, ratio) + HEADROOM_SHARE * min;
    const isLate = queuedMs > targetMs;
    if (isLate) this.#congestedAtMs = nowMs;
    let { value } = this;
    if (goal > value) value = Math.min(goal, value + cost * (this.#wasCongested(nowMs) ? CAUTIOUS_GROWTH : 1));
    else if (isLate) value = Math.max(min * this.#scale, goal, Math.min(value, concurrency) - cost);
    this.#peakConcurrency = Math.max(concurrency, this.#peakConcurrency - PEAK_DECAY * cost);
    this.value = Math.min(value, this.#testedMax);
  }

  /** Returns to the initial limit if the congestion that lowered it is over. */
  restore(nowMs: number): void {
    if (!this.#wasCongested(nowMs)) this.value = Math.max(this.value, this.initial);
  }

  /** A limit that the load no longer reaches is no longer tested. */
  get #testedMax(): number {
    return Math.max(this.initial, 2 * this.#peakConcurrency);
  }

  #wasCongested(nowMs: number): boolean {
    return nowMs - this.#congestedAtMs <= CONGESTION_MEMORY_MS;
  }
}
