/**
 * Admission control for the SDK and the nodes. Work within its limit starts at once, and the rest waits in one queue per
 * flow. Flows get equal shares, except that those that have fallen behind share one order. The numbered properties
 * in this folder and its users are those of docs/operations/load.md.
 */
import type { LatencySample } from './adaptive-limit.js';
import type { Flow, Work } from './flow.js';

export interface WorkOwner<T> {
  /** Applies the owner's own limits and exemptions. `fits` is the verdict of the adaptive limit. */
  mayStart(item: T, fits: boolean): boolean;
  /** Called when a waiting request's turn has come. Returns false if the owner has failed it instead. */
  resume(item: T, nowMs: number): boolean;
  /** Runs a request. The owner must call `finish` when it ends. */
  start(item: T): void;
}

/** Property 2: how many flows are compared for each turn, which bounds the time that thousands of connections take. */
const CANDIDATES_MAX = 16;

export class WorkQueue<T extends Work> {
  inFlightCount = 0;
  waitingCount = 0;
  /** In the order of their last turn. */
  readonly #waitingFlows = new Set<Flow<T>>();
  #isAdmitting = false;

  constructor(
    private readonly clock: { monotonicMs(): number },
    private readonly owner: WorkOwner<T>,
  ) {}

  /** Starts the request and returns true, unless it has to wait. */
  tryStart(item: T, flow: Flow<T>): boolean {
    if (flow.waitingCount > 0 || !this.#hasRoomFor(item, flow, isWithinShare(item, flow))) return false;
    flow.isOverloaded &&= item.isLaterStep;
    if (flow.limit.activeFlows === 0) flow.limit.restore();
    this.#start(item, flow);
    return true;
  }

  enqueue(item: T, flow: Flow<T>): void {
    if (flow.isIdle) flow.limit.activeFlows += 1;
    flow.add(item);
    this.waitingCount += 1;
    this.#waitingFlows.add(flow);
  }

  remove(item: T, flow: Flow<T>): void {
    flow.remove(item);
    this.waitingCount -= 1;
    if (flow.waitingCount === 0) this.#waitingFlows.delete(flow);
    if (flow.isIdle) flow.limit.activeFlows -= 1;
  }

  /** Ends a started request and starts waiting ones. Omit `sample` if its latency says nothing about the load. */
  finish(item: T, flow: Flow<T>, sample?: LatencySample): void {
    const { limit } = flow;
    if (sample !== undefined && item.cost > 0) limit.record(item.cost, item.concurrency, sample);
    this.inFlightCount -= 1;
    flow.inFlightCount -= 1;
    if (flow.isIdle) limit.activeFlows -= 1;
    this.release(item, flow);
  }

  /** Frees the capacity of a started request, as when it begins to wait for something else. */
  release(item: T, flow: Flow<T>): void {
    if (!item.isLaterStep) flow.finishedCost += item.cost;
    // Start again from 0, so that rounding errors cannot add up.
    flow.inFlightCost = flow.inFlightCount === 0 ? 0 : flow.inFlightCost - item.cost;
    flow.limit.inFlightCost -= item.cost;
    item.cost = 0;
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

  #nextFlow(): Flow<T> | undefined {
    const nowMs = this.clock.monotonicMs();
    // Flows with a claim to their share come first, by their work in flight. The others follow by their latest start.
    let [claimant, oldest]: (Flow<T> | undefined)[] = [];
    let candidates = 0;
    for (const flow of this.#waitingFlows) {
      const item = flow.first!;
      const hasShare = isWithinShare(item, flow) && (flow.inFlightCount === 0 || !flow.isBehind(nowMs));
      if (flow.inFlightCount === 0 || hasShare) {
        if (flow.inFlightCost < (claimant?.inFlightCost ?? Infinity) && this.#hasRoomFor(item, flow, hasShare))
          claimant = flow;
      } else if (flow.latestStartMs < (oldest?.latestStartMs ?? Infinity) && this.#hasRoomFor(item, flow, false))
        oldest = flow;
      if (++candidates === CANDIDATES_MAX) break;
    }
    return chooseFlow(claimant, oldest);
  }

  /** A flow with a claim to its equal share of the limit never waits for what other flows hold. */
  #hasRoomFor(item: T, { limit }: Flow<T>, hasShare: boolean): boolean {
    return this.owner.mayStart(item, hasShare || limit.inFlightCost < limit.value);
  }

  #start(item: T, flow: Flow<T>): void {
    if (flow.isIdle) flow.limit.activeFlows += 1;
    this.inFlightCount += 1;
    flow.inFlightCount += 1;
    flow.inFlightCost += item.cost;
    item.concurrency = flow.limit.inFlightCost += item.cost;
    this.owner.start(item);
  }
}

/** A share of one limit is no claim on the owner's own limits, for which all flows compete. */
function chooseFlow<T extends Work>(claimant: Flow<T> | undefined, oldest: Flow<T> | undefined): Flow<T> | undefined {
  if (claimant === undefined || oldest === undefined) return claimant ?? oldest;
  return oldest.limit !== claimant.limit && oldest.inFlightCost < claimant.inFlightCost ? oldest : claimant;
}

function isWithinShare<T extends Work>({ cost }: T, { limit, inFlightCost, isIdle }: Flow<T>): boolean {
  return inFlightCost + cost <= limit.value / (limit.activeFlows + (isIdle ? 1 : 0));
}
