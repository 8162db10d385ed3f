/**
 * A limit on the work in flight that follows the queueing delay. By Little's law, the work that keeps that delay at its
 * target is the throughput times the latency at the target. Each finished request yields one such estimate, and moves
 * the limit towards it (as in FAST TCP, Wei et al. 2006).
 */

interface LimitSettings {
  /** The limit while there is no sign of queueing, in the units of work-cost.ts. */
  readonly initial: number;
  readonly min: number;
}

/** One finished request. */
export interface LatencySample {
  readonly latencyMs: number;
  /** The part of the latency that the request spent queueing. */
  readonly queuedMs: number;
  /** The queueing delay at which the limit holds steady. */
  readonly targetMs: number;
  /** How much time the next such request needs once it starts, for each step of its kind. */
  readonly stepMs: number;
  /** How much more time it needs whatever its number of steps, as for its wait in a node's queue. */
  readonly fixedMs?: number;
}

/** Property 1: below this share of the target, the limit doubles in each round trip, however long that takes. */
const UNCONGESTED_SHARE = 0.25;

export class AdaptiveLimit {
  value: number;
  inFlightCost = 0;
  /** The number of flows that have work in flight or waiting. */
  activeFlows = 0;
  /** The average time in service of one step, over about as much work as is in flight. */
  stepMs = 0;
  /** The same average of the time that does not depend on the number of steps. */
  fixedMs = 0;
  #scale: number;

  constructor(
    private readonly settings: LimitSettings,
    scale = 1,
  ) {
    this.#scale = scale;
    this.value = settings.initial * scale;
  }

  /** Multiplies the initial and the minimum limit. */
  setScale(scale: number): void {
    this.#scale = scale;
    this.value = Math.max(this.value, this.settings.min * scale);
  }

  /** Records a request of this `cost` that started with `startedWith` units of work in flight. */
  record(cost: number, startedWith: number, sample: LatencySample): void {
    const { latencyMs, queuedMs, targetMs, stepMs, fixedMs = 0 } = sample;
    const [initial, min] = [this.settings.initial * this.#scale, this.settings.min * this.#scale];
    const concurrency = Math.max(startedWith, this.inFlightCost);
    const isUncongested = queuedMs < UNCONGESTED_SHARE * targetMs;
    const ratio = isUncongested ? 2 : (Math.max(0, latencyMs - queuedMs) + targetMs) / Math.max(latencyMs, queuedMs);
    // Room for two more requests lets limits that share a bottleneck become equal.
    const room = isUncongested ? 0 : 2 * cost;
    // The latency says little about work that started later, so growth that counted it would overshoot the target.
    const estimate = Math.min(room + concurrency * ratio, Math.max(this.value, room + startedWith * ratio));
    const goal = isUncongested ? Math.max(initial, estimate) : estimate;
    const value = queuedMs > targetMs ? Math.min(this.value, concurrency) : this.value;
    this.value = Math.max(min, Math.min(Math.max(goal, value - cost), this.value + cost));
    const weight = this.stepMs + this.fixedMs === 0 ? 1 : cost / concurrency;
    this.stepMs += (stepMs - this.stepMs) * weight;
    this.fixedMs += (fixedMs - this.fixedMs) * weight;
  }

  /** Called when no work is left, which ends any congestion. */
  restore(): void {
    this.inFlightCost = 0;
    this.value = Math.max(this.value, this.settings.initial * this.#scale);
  }
}
