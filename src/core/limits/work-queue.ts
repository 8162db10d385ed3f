/**
 * Admission control for the SDK and the nodes. Work within an adaptive limit starts at once, and the rest waits in one
 * queue per flow. The flow with the least in flight goes next. Under lasting overload, the longest queues are cut short,
 * so that the work that does start has most of its time left.
 */
import { AdaptiveLimit, type LatencySample, type LimitSettings } from './adaptive-limit.js';
import type { Flow, Work } from './flow.js';
import { OverloadDetector, type Backlog } from './overload-detector.js';

export interface WorkOwner<T> {
  /** Applies the owner's own limits and exemptions. `fits` is the verdict of the adaptive limit. */
  mayStart(item: T, fits: boolean): boolean;
  /** Called when a waiting request's turn has come. Returns false if the owner has failed it instead. */
  resume(item: T, nowMs: number): boolean;
  /** Runs a request. The owner must call `finish` when it ends. */
  start(item: T): void;
  /** Whether the request has waited long enough for an overload to count as lasting. */
  isOverdue(item: T, nowMs: number): boolean;
  /** Fails a request that was removed from the queue because of lasting overload. */
  shed(item: T): void;
}

interface QueueClock {
  monotonicMs(): number;
  setTimer(delayMs: number, run: () => void): { cancel(): void };
}

const TICK_MS = 20;
/** Shedding leaves this share of the limit waiting, so that finished work is replaced at once. */
const KEPT_SHARE = 0.5;
/** A flow with at most this much in flight may exceed the limit, so that it never waits behind heavy flows. */
const LIGHT_FLOW_COST = 4;
const LIGHT_LIMIT_FACTOR = 1.5;
/** How many flows are compared for each turn, which bounds the time that thousands of connections take. */
const CANDIDATES_MAX = 8;

export class WorkQueue<T extends Work> {
  readonly limit: AdaptiveLimit;
  inFlightCount = 0;
  inFlightCost = 0;
  waitingCount = 0;
  /** In the order of their last turn. */
  readonly #waitingFlows = new Set<Flow<T>>();
  readonly #detector: OverloadDetector;
  #isAdmitting = false;
  #timer: { cancel(): void } | undefined;

  constructor(
    settings: LimitSettings,
    private readonly clock: QueueClock,
    private readonly owner: WorkOwner<T>,
    sharedBacklog?: Backlog,
  ) {
    this.#detector = new OverloadDetector(sharedBacklog);
    this.limit = new AdaptiveLimit(settings);
  }

  /** Starts the request and returns true, unless it has to wait. */
  tryStart(item: T, flow: Flow<T>): boolean {
    this.#detector.arrived(item.cost);
    if (flow.waitingCount > 0) return false;
    if (this.waitingCount === 0 && this.inFlightCost >= this.limit.value) this.limit.restore(this.clock.monotonicMs());
    if (!this.#hasRoomFor(item, flow)) return false;
    this.#start(item, flow);
    return true;
  }

  enqueue(item: T, flow: Flow<T>): void {
    flow.add(item);
    this.waitingCount += 1;
    this.#waitingFlows.add(flow);
    if (this.#timer !== undefined) return;
    this.#detector.reset(this.clock.monotonicMs());
    this.#timer = this.clock.setTimer(TICK_MS, this.#tick);
  }

  remove(item: T, flow: Flow<T>): void {
    flow.remove(item);
    this.waitingCount -= 1;
    if (flow.waitingCount === 0) this.#waitingFlows.delete(flow);
  }

  /** Ends a started request and starts waiting ones. Omit `sample` if its latency says nothing about the load. */
  finish(item: T, flow: Flow<T>, nowMs: number, sample?: LatencySample): void {
    if (sample !== undefined)
      this.limit.record(item.cost, Math.max(item.concurrency, this.inFlightCost), sample, nowMs);
    this.#detector.completed(item.cost, nowMs);
    flow.inFlightCount -= 1;
    this.inFlightCount -= 1;
    // Start again from 0, so that rounding errors cannot add up.
    flow.inFlightCost = flow.inFlightCount === 0 ? 0 : flow.inFlightCost - item.cost;
    this.inFlightCost = this.inFlightCount === 0 ? 0 : this.inFlightCost - item.cost;
    this.admit();
  }

  /** Starts the waiting requests that fit. Guards against reentry, because a request can end synchronously. */
  admit(): void {
    if (this.#isAdmitting || this.waitingCount === 0) return;
    this.#isAdmitting = true;
    try {
      for (let flow = this.#nextFlow(); flow !== undefined; flow = this.#nextFlow()) {
        const item = flow.first!;
        this.remove(item, flow);
        if (this.#waitingFlows.size > 1 && this.#waitingFlows.delete(flow)) this.#waitingFlows.add(flow);
        if (this.owner.resume(item, this.clock.monotonicMs())) this.#start(item, flow);
      }
    } finally {
      this.#isAdmitting = false;
    }
  }

  /** Cancels the timer. The queue must be empty. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #nextFlow(): Flow<T> | undefined {
    let next: Flow<T> | undefined;
    let candidates = 0;
    for (const flow of this.#waitingFlows) {
      if ((next === undefined || flow.inFlightCost < next.inFlightCost) && this.#hasRoomFor(flow.first!, flow))
        next = flow;
      if (++candidates === CANDIDATES_MAX) break;
    }
    return next;
  }

  #hasRoomFor(item: T, flow: Flow<T>): boolean {
    const { inFlightCost, limit } = this;
    // Among many backlogged flows, each has little in flight without being light.
    const fairShare = item.isWaiting ? limit.value / this.#waitingFlows.size : Infinity;
    const isLight = flow.inFlightCost + item.cost <= Math.min(LIGHT_FLOW_COST, fairShare);
    const fits =
      inFlightCost < limit.value ||
      (isLight && inFlightCost < LIGHT_LIMIT_FACTOR * Math.max(limit.value, limit.initial));
    return this.owner.mayStart(item, fits);
  }

  #start(item: T, flow: Flow<T>): void {
    flow.inFlightCount += 1;
    flow.inFlightCost += item.cost;
    this.inFlightCount += 1;
    this.inFlightCost += item.cost;
    item.concurrency = this.inFlightCost;
    this.owner.start(item);
  }

  /** Sheds on a timer, not on arrival, so that a caller that retries at once cannot block the event loop. */
  readonly #tick = (): void => {
    const nowMs = this.clock.monotonicMs();
    const flows = [...this.#waitingFlows];
    const isOverdue = flows.some(({ first }) => this.owner.isOverdue(first!, nowMs));
    const mustShed = this.#detector.check(nowMs, this.waitingCount, isOverdue);
    const isIdle = this.waitingCount === 0 && !this.#detector.isGrowing;
    this.#timer = isIdle ? undefined : this.clock.setTimer(TICK_MS, this.#tick);
    if (mustShed) this.#shed(flows);
  };

  /** Cuts the flows to equal shares. The oldest requests go first. */
  #shed(flows: readonly Flow<T>[]): void {
    const keptCost = KEPT_SHARE * this.limit.value;
    if (flows.reduce((sum, { waitingCost }) => sum + waitingCost, 0) <= keptCost) return;
    const share = keptCost / flows.length;
    const victims: T[] = [];
    for (const flow of flows) {
      while (flow.waitingCount > 1 && flow.waitingCost > share) {
        victims.push(flow.first!);
        this.remove(flow.first!, flow);
      }
    }
    for (const item of victims) this.owner.shed(item);
  }
}
