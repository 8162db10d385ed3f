/**
 * Client-side admission control. Limits the rate of calls, and the work in flight by the queueing delay in the nodes
 * and in this process. The other calls wait here, where a failure is definite.
 */
import { LARGE_VALUE_BYTES } from '../../core/defaults.js';
import type { FulcrumError } from '../../core/errors.js';
import type { LatencySample } from '../../core/limits/adaptive-limit.js';
import { Flow } from '../../core/limits/flow.js';
import { keysCost, pageCost, reservePage } from '../../core/limits/page-cost.js';
import { WorkQueue, type WorkOwner } from '../../core/limits/work-queue.js';
import type { AttemptChannel, Call } from '../call.js';
import type { Clock } from '../../ports/clock.js';
import type { Events } from '../events.js';
import * as failures from '../failures.js';
import type { ProcessLoad } from '../process-load.js';
import type { TrafficClass } from '../resilience/fair-queue.js';
import type { Pacing } from './pacing.js';
import { Throttle, type ThrottleOptions } from '../resilience/throttle.js';

/** The limit keeps the time that calls wait in a node's queue near the target. */
const LIMIT = { initial: 2_048, min: 8, targetMs: 100 };
/** Under a steady load, a delay of this share of the timeout is harmless, and throttling only shrinks batches. */
const STEADY_DELAY_SHARE = 0.1;
/** Bytes count more than on a node, so that a slow link starts with at most 4 MiB in flight. */
const BYTES_PER_UNIT = 2_048;
/** Above the initial limit, a reply that takes this share of the node's timeout also counts as late. */
const LATE_REPLY_SHARE = 0.5;
/** A node that has answered nothing for this long no longer holds back the calls for other nodes. */
const BUSIEST_NODE_MEMORY_MS = 500;
/** Lasting overload is shed once a call has waited for this share of its timeout. */
const OVERDUE_SHARE = 0.08;
/** A restarted node gets several times faster within seconds, so a backlog behind it may clear by itself. */
const WARM_UP = { durationMs: 15_000, overdueShare: 0.4 };
/** The maximum number of calls that poll for a circuit breaker to close. The others stay queued and use no CPU. */
const BREAKER_WAITERS_MAX = 256;
/** Each class of the SDK's own traffic may have this many calls in flight even if the client is at its limits. */
const RESERVED_BACKGROUND_CALLS = 16;

export interface ThrottleSettings extends ThrottleOptions {
  /** The tokens charged per byte of key and value, in addition to one token per call. */
  readonly perByte: number;
}

export interface AdmissionOptions {
  readonly maxInFlight: number;
  readonly maxInFlightBytes: number;
  readonly maxWaiting: number;
  readonly throttle: ThrottleSettings | undefined;
}

export interface AdmissionHandler {
  readonly pacing: Pacing;
  /** Called when the call is admitted and should be sent. */
  begin(call: Call): void;
  /** Called when the call joins the queue, where it may wait until its deadline. */
  wait(call: Call): void;
  /** Called when the call leaves the front of the queue. */
  waited(call: Call): void;
  /** Fails a call that was never admitted. */
  rejectUnsent(call: Call, error: FulcrumError): void;
}

export class AdmissionQueue implements WorkOwner<Call> {
  readonly #queue: WorkQueue<Call>;
  /** One flow per class of traffic, and one for commits and large writes, so that no kind delays the others. */
  readonly #flows = new Map<TrafficClass | 'costly', Flow<Call>>();
  readonly #throttle: Throttle | undefined;
  #inFlightBytes = 0;
  /** Calls that left the queue and found the circuit breakers open. */
  readonly #callsAwaitingBreaker = new Set<Call>();
  /** Of the nodes that have answered lately, the one at which this client's calls wait longest. */
  #busiest: Pick<AttemptChannel, 'queuedMs' | 'restartedAtMs'> = { queuedMs: 0 };
  #busiestAtMs = -Infinity;
  #isClosed = false;

  constructor(
    private readonly options: AdmissionOptions,
    private readonly clock: Clock,
    private readonly events: Events,
    private readonly handler: AdmissionHandler,
    private readonly processLoad: ProcessLoad,
  ) {
    this.#queue = new WorkQueue(LIMIT, clock, this, processLoad.backlog);
    if (options.throttle !== undefined) this.#throttle = new Throttle(options.throttle, clock);
  }

  /** Calls that had to wait for the throttle. */
  throttled = 0;

  /** The number of admitted calls that have not ended. */
  get inFlight(): number {
    return this.#queue.inFlightCount;
  }

  /** The number of calls that are queued because of the rate limit or the concurrency limit. */
  get waiting(): number {
    return this.#queue.waitingCount + (this.#throttle?.waiting ?? 0);
  }

  /** True if no call is in flight or queued for admission. */
  get isEmpty(): boolean {
    return this.inFlight + this.#queue.waitingCount === 0;
  }

  enter(call: Call): void {
    if (this.#isClosed) this.handler.rejectUnsent(call, failures.clientIsClosed(call));
    else if (this.#throttle === undefined) this.#admitOrEnqueue(call);
    else this.#applyRateLimit(this.#throttle, call);
  }

  /** Records that an admitted call has to wait for a circuit breaker. */
  block(call: Call): void {
    call.wasQueued = true;
    this.#callsAwaitingBreaker.add(call);
  }

  /** Records the end of an admitted call and admits queued calls. */
  left(call: Call, hasFailed: boolean, nowMs: number): void {
    if (this.#callsAwaitingBreaker.size > 0) this.#callsAwaitingBreaker.delete(call);
    this.#inFlightBytes -= call.bytes;
    if (this.#throttle !== undefined && call.page?.hasValues === true)
      this.#throttle.refund(call.page.reservedTokens - pageCost(call.page.keys, this.options.throttle!.perByte));
    this.#queue.finish(call, this.#flowOf(call), nowMs, this.#sampleOf(call, hasFailed, nowMs));
  }

  /** Takes a call that has ended unsent out of the queue. */
  remove(call: Call): void {
    if (!call.isWaiting) return;
    this.#queue.remove(call, this.#flowOf(call));
    this.#queue.admit();
  }

  /** Cancels the queue's timer, once the queue is empty. */
  stop(): void {
    this.#queue.stop();
  }

  /** Refuses new calls and calls that wait for the throttle. Calls queued for admission still run. */
  close(): void {
    this.#isClosed = true;
    this.#throttle?.stop(new Error('the client was closed'));
  }

  #applyRateLimit(throttle: Throttle, call: Call): void {
    const cost = this.#costOf(call, throttle);
    const { burst } = throttle;
    if (cost > burst) return this.handler.rejectUnsent(call, failures.burstExceededError(call, cost, burst));
    if (throttle.tryTake(cost)) return this.#admitOrEnqueue(call);
    this.throttled += 1;
    if (this.events.isHeard) {
      this.events.emit({ kind: 'throttle', operation: call.title, waiting: throttle.waiting });
    }
    call.phase = 'throttled';
    const { waits } = this.handler.pacing;
    const timeoutMs = Math.max(0, waits.latestMs(call) - this.clock.monotonicMs());
    throttle.takeFor(call.traffic, cost, timeoutMs, call.signal ?? undefined).then(
      () => {
        if (call.phase !== 'throttled') return;
        if (this.#isClosed) this.handler.rejectUnsent(call, failures.clientIsClosed(call));
        else if (waits.resume(call, this.clock.monotonicMs())) this.#admitOrEnqueue(call);
        else {
          throttle.refund(cost);
          this.handler.rejectUnsent(call, failures.throttledTooLong(call));
        }
      },
      (reason: unknown) => {
        if (call.phase !== 'throttled') return;
        const error = this.#isClosed ? failures.clientIsClosed(call) : failures.throttledByClient(call, reason);
        this.handler.rejectUnsent(call, error);
      },
    );
  }

  /** Returns the tokens to take before the call is sent. A page of values is first shrunk to fit the throttle. */
  #costOf(call: Call, { burst }: Throttle): number {
    const { perByte, ratePerSecond } = this.options.throttle!;
    const { page } = call;
    if (page?.hasValues !== true) return keysCost(call.keyCount, call.payloadBytes * perByte, burst);
    const { items, tokens } = reservePage(page.limit, { burst, ratePerSecond }, perByte);
    page.limit = items;
    page.reservedTokens = tokens;
    return tokens;
  }

  #admitOrEnqueue(call: Call): void {
    call.cost = call.baseCost + call.payloadBytes / BYTES_PER_UNIT;
    const flow = this.#flowOf(call);
    this.processLoad.called(call.startedMs);
    if (this.#queue.tryStart(call, flow)) return;
    const { maxInFlight, maxWaiting } = this.options;
    // Calls that wait only for the adaptive limit are within `maxInFlight`, and so do not count against `maxWaiting`.
    const { waitingCount } = this.#queue;
    if (!isBackground(call) && waitingCount >= maxWaiting + Math.max(0, maxInFlight - this.inFlight))
      return this.handler.rejectUnsent(call, failures.queueIsFull(call, waitingCount));
    call.phase = 'queued';
    call.wasQueued = true;
    this.#queue.enqueue(call, flow);
    this.handler.wait(call);
  }

  /** An idle client admits a call of any size. */
  mayStart(call: Call, fits: boolean): boolean {
    const { maxInFlight, maxInFlightBytes } = this.options;
    if (this.inFlight === 0) return true;
    if (isBackground(call)) {
      if (this.#flowOf(call).inFlightCount < RESERVED_BACKGROUND_CALLS) return true;
    } else if (call.isWaiting && this.#callsAwaitingBreaker.size >= BREAKER_WAITERS_MAX) return false;
    return fits && this.inFlight < maxInFlight && this.#inFlightBytes + call.bytes <= maxInFlightBytes;
  }

  resume(call: Call, nowMs: number): boolean {
    const { pacing } = this.handler;
    this.handler.waited(call);
    if (pacing.extendIfPaced(call)) return true;
    // The last calls of a burst need less of a reserve, because fewer calls run beside them.
    const backlogShare = Math.min(1, this.#queue.waitingCount / Math.max(1, this.inFlight));
    if (nowMs < call.deadlineMs - (isBackground(call) ? 0 : pacing.waits.reserveMs(call, backlogShare))) return true;
    this.handler.rejectUnsent(call, failures.queueTimeoutError(call));
    return false;
  }

  start(call: Call): void {
    this.#inFlightBytes += call.bytes;
    this.handler.begin(call);
  }

  isOverdue(call: Call, nowMs: number): boolean {
    if (this.handler.pacing.extendIfPaced(call)) return false;
    const isWarmingUp = nowMs - (this.#busiest.restartedAtMs ?? -Infinity) < WARM_UP.durationMs;
    return (
      nowMs - call.startedMs >=
      (isWarmingUp ? WARM_UP.overdueShare : OVERDUE_SHARE) * (call.deadlineMs - call.startedMs)
    );
  }

  shed(call: Call): void {
    this.handler.rejectUnsent(call, failures.shedByClient(call));
  }

  #flowOf(call: Call): Flow<Call> {
    const isCostly = call.traffic === 'application' && (call.keyCount > 1 || call.payloadBytes > LARGE_VALUE_BYTES);
    const name = isCostly ? 'costly' : call.traffic;
    let flow = this.#flows.get(name);
    if (flow === undefined) this.#flows.set(name, (flow = new Flow()));
    return flow;
  }

  /** Returns undefined for a call that says nothing about the load, such as one that was refused at once. */
  #sampleOf({ last, startedMs, deadlineMs }: Call, hasFailed: boolean, nowMs: number): LatencySample | undefined {
    if (last === null || last.sentMs === 0) return undefined;
    const latencyMs = nowMs - last.sentMs;
    const { channel } = last;
    if (channel.queuedMs >= this.#busiest.queuedMs || nowMs - this.#busiestAtMs > BUSIEST_NODE_MEMORY_MS)
      this.#busiest = channel;
    if (this.#busiest === channel) this.#busiestAtMs = nowMs;
    // Older nodes report no queue, and no node reports one in the network.
    const lateMs = this.#queue.inFlightCost > LIMIT.initial ? latencyMs - LATE_REPLY_SHARE * last.request.timeoutMs : 0;
    if (lateMs > 0) return { latencyMs, queuedMs: lateMs + LIMIT.targetMs };
    // Every call counts as queued at the busiest node, where the work in flight would otherwise pile up.
    const toleratedMs = this.processLoad.isGrowing(nowMs) ? 0 : STEADY_DELAY_SHARE * (deadlineMs - startedMs);
    const queuedMs = Math.max(0, Math.max(this.#busiest.queuedMs, this.processLoad.queuedMs(nowMs)) - toleratedMs);
    if (hasFailed && queuedMs <= LIMIT.targetMs) return undefined;
    return { latencyMs: latencyMs + this.#busiest.queuedMs - channel.queuedMs, queuedMs };
  }
}

/** Whether the call is the SDK's own traffic. */
function isBackground({ traffic }: Call): boolean {
  return traffic !== 'application' && traffic !== 'batch' && traffic !== 'scan';
}
