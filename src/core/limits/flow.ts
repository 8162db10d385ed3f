/** The work of one sender in a work queue: how much is in flight, what waits, and what has waited too long. */
import { TOTAL_TIMEOUT_MS } from '../defaults.js';
import type { AdaptiveLimit } from './adaptive-limit.js';
import { timeReserveMs } from './time-reserve.js';
import type { WorkKind } from './work-cost.js';

/**
 * Property 1: a longer time in service may have been a wait for a lock or for a cold node, and would leave no time for
 * queueing. A timeout above the default allows for more.
 */
export const SERVICE_MAX_MS = TOTAL_TIMEOUT_MS / 4;
/** Properties 1 and 4: a flow has fallen behind once a request has waited for this share of its timeout. */
const BEHIND_SHARE = 0.1;

/** A request as a work queue sees it. The queue manages the mutable fields. */
export interface Work {
  readonly kind: WorkKind;
  /** How many steps the request has, by which its time in service is estimated. */
  readonly stepCount: number;
  /** In the units of work-cost.ts. It is 0 for a request that needs no capacity, or no longer does. */
  cost: number;
  /** When the request's timeout began, and when it ends. */
  readonly startedMs: number;
  readonly deadlineMs: number;
  /** Whether the request continues a call whose first step has run. */
  readonly isLaterStep: boolean;
  isWaiting: boolean;
  /** The flow's finished work when this request began to wait. */
  finishedBefore: number;
  /** The work in flight when this request started, including itself. */
  concurrency: number;
}

/**
 * - `late`: too little of the timeout is left.
 * - `overloaded`: the flow has more work than it can finish in time, and this is its oldest.
 */
type Refusal = 'late' | 'overloaded';

/** Requests in arrival order. One that has stopped waiting is dropped once it reaches the front. */
class Fifo<T extends Work> {
  #front: T[] = [];
  #back: T[] = [];

  get first(): T | undefined {
    while (this.#front.at(-1)?.isWaiting !== true)
      if (this.#front.pop() === undefined) {
        if (this.#back.length === 0) return undefined;
        [this.#front, this.#back] = [this.#back.reverse(), this.#front];
      }
    return this.#front.at(-1);
  }

  get waiting(): T[] {
    return this.#front.concat(this.#back).filter(({ isWaiting }) => isWaiting);
  }

  push(item: T): void {
    this.#back.push(item);
  }
}

export class Flow<T extends Work> {
  inFlightCount = 0;
  inFlightCost = 0;
  waitingCount = 0;
  waitingCost = 0;
  /** Counts only first steps, which are what the queue holds of a call with several steps. */
  finishedCost = 0;
  /** Later steps go first, so that the work of a first step is not wasted. */
  readonly #laterSteps = new Fifo<T>();
  readonly #firstSteps = new Fifo<T>();
  #newestDeadlineMs = 0;
  /** Whether a request has run out of time since a new call last found the queue empty. */
  isOverloaded = false;

  /** @param limit - may be shared with other flows */
  constructor(readonly limit: AdaptiveLimit) {}

  get isIdle(): boolean {
    return this.inFlightCount + this.waitingCount === 0;
  }

  /** Whether new calls are waiting, or have run out of time. */
  get hasBacklog(): boolean {
    return this.isOverloaded || this.#firstSteps.first !== undefined;
  }

  /** The request whose turn is next. */
  get first(): T | undefined {
    return this.#laterSteps.first ?? this.#firstSteps.first;
  }

  /** In no particular order. */
  get waiting(): T[] {
    return this.#laterSteps.waiting.concat(this.#firstSteps.waiting);
  }

  serviceMsOf({ stepCount, startedMs, deadlineMs }: T): number {
    const { stepMs, fixedMs } = this.limit;
    return Math.min(fixedMs + stepMs * stepCount, Math.max(SERVICE_MAX_MS, (deadlineMs - startedMs) / 4));
  }

  /** When the next request must start, less the margin that all requests have. */
  get latestStartMs(): number {
    const item = this.first!;
    return item.deadlineMs - 2 * this.serviceMsOf(item);
  }

  /** Whether an equal share is too little for this flow, whose work may yet fit. */
  isBehind(nowMs: number): boolean {
    const { startedMs, deadlineMs } = this.first!;
    return (
      !this.isOverloaded && this.limit.activeFlows > 1 && nowMs - startedMs > BEHIND_SHARE * (deadlineMs - startedMs)
    );
  }

  add(item: T): void {
    item.isWaiting = true;
    if (!item.isLaterStep) this.#newestDeadlineMs = item.deadlineMs;
    item.finishedBefore = this.finishedCost;
    (item.isLaterStep ? this.#laterSteps : this.#firstSteps).push(item);
    if (this.waitingCount === 0) this.isOverloaded &&= item.isLaterStep;
    this.waitingCount += 1;
    this.waitingCost += item.cost;
  }

  remove(item: T): void {
    item.isWaiting = false;
    this.waitingCount -= 1;
    this.waitingCost = this.first === undefined ? 0 : this.waitingCost - item.cost;
  }

  /**
   * Returns why a waiting request must not start. Nothing is refused early until one request has really run out of
   * time, because the cluster may yet get faster. From then on, the oldest requests give way while the rest is enough to
   * use the capacity, so that the work that does start has ample time.
   */
  refusalOf(item: T, nowMs: number): Refusal | undefined {
    const { startedMs, deadlineMs, isLaterStep, finishedBefore } = item;
    const [timeoutMs, waitedMs] = [deadlineMs - startedMs, nowMs - startedMs];
    const serviceMs = this.serviceMsOf(item);
    // How long the rest of the queue takes at the rate of this request's wait, in which at least one round has run.
    const restMs = (waitedMs * this.waitingCost) / Math.max(this.finishedCost - finishedBefore, this.inFlightCost, 1);
    // The margin for a pause grows if younger requests could use the turn, and would otherwise wait longer still.
    // Property 1: until a request has run out of time, it grows by at most one time in service.
    // A later step does not give way to them, because its call has already used capacity.
    const youngerMs = isLaterStep ? 0 : Math.min(waitedMs, this.#newestDeadlineMs - deadlineMs);
    const growthMs = Math.max(0, Math.min(youngerMs, restMs - youngerMs));
    const pauseMs =
      timeReserveMs(timeoutMs, 0) + Math.min(timeoutMs / 4, growthMs / 2, this.isOverloaded ? Infinity : serviceMs);
    // The end of a queue has less work ahead of it, and needs the margin only if the queue has failed to fit.
    const marginMs = Math.min(serviceMs + pauseMs, Math.max(restMs, this.isOverloaded ? pauseMs : 0));
    // Property 1: a read cannot end unknown, so only its goodput under overload needs a margin.
    const reserveMs = serviceMs + (item.kind === 'read' && !this.isOverloaded ? 0 : marginMs);
    if (nowMs >= deadlineMs - reserveMs) {
      this.isOverloaded = true;
      return 'late';
    }
    return this.isOverloaded && !isLaterStep && restMs > timeoutMs - reserveMs ? 'overloaded' : undefined;
  }
}
