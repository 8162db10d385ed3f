/**
 * Client-side admission control. Limits the rate of calls, and the work in flight by the queueing delay in the nodes
 * and in this process. The other calls wait here, where a failure is definite.
 */
import { LARGE_VALUE_BYTES } from '../../core/defaults.js';
import type { FulcrumError } from '../../core/errors.js';
import { AdaptiveLimit, type LatencySample } from '../../core/limits/adaptive-limit.js';
import { Flow, SERVICE_MAX_MS } from '../../core/limits/flow.js';
import { LockContention } from '../../core/limits/lock-contention.js';
import { keysCost, pageCost, reservePage } from '../../core/limits/page-cost.js';
import type { WorkKind } from '../../core/limits/work-cost.js';
import { WorkQueue, type WorkOwner } from '../../core/limits/work-queue.js';
import type { Call } from '../call.js';
import type { Clock } from '../../ports/clock.js';
import type { Events } from '../events.js';
import * as failures from '../failures.js';
import type { ProcessLoad } from '../process-load.js';
import type { TrafficClass } from '../resilience/fair-queue.js';
import type { FailureQueue } from './failure-queue.js';
import type { Pacing } from './pacing.js';
import { Throttle, type ThrottleOptions } from '../resilience/throttle.js';

/** Property 1: a burst starts at once with this much work, which fills a long link. */
const LIMIT = { initial: 2_048, min: 8 };
/** Property 2: the limit keeps the time that a call queues after it is sent near this share of its timeout. */
const TARGET_SHARE = 0.05;
/** Property 2: bytes count more than on a node, so that a slow link starts with at most 4 MiB in flight. */
const BYTES_PER_UNIT = 2_048;
/** Property 4: each class of the SDK's own traffic may have this many calls in flight beyond the client's limits. */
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
  readonly failureQueue: FailureQueue;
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
  /** Each class of traffic has a flow for each kind of work, so that none delays another. */
  readonly #flows: Partial<Record<TrafficClass, ReturnType<typeof createFlows>>> = {};
  readonly #contention = new LockContention();
  readonly #throttle: Throttle | undefined;
  #inFlightBytes = 0;
  #isClosed = false;

  constructor(
    private readonly options: AdmissionOptions,
    private readonly clock: Clock,
    private readonly events: Events,
    private readonly handler: AdmissionHandler,
    private readonly processLoad: ProcessLoad,
  ) {
    this.#queue = new WorkQueue(clock, this);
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
    const isContended = call.items !== undefined && this.#contention.started(call.items);
    const name = isContended ? 'contended' : call.payloadBytes > LARGE_VALUE_BYTES ? 'large' : call.kind;
    const flow = (call.flow = (this.#flows[call.traffic] ??= createFlows())[name]);
    if (flow.limit.activeFlows === 0) flow.limit.forgetServiceTime();
    call.isLaterStep = !isContended && call.steps?.hasStarted === true;
    if (this.#isClosed) this.handler.rejectUnsent(call, failures.clientIsClosed(call));
    else if (this.#throttle === undefined) this.#admitOrEnqueue(call);
    else this.#applyRateLimit(this.#throttle, call);
  }

  /** Records the end of an admitted call and admits queued calls. */
  left(call: Call, hasFailed: boolean, nowMs: number): void {
    this.#inFlightBytes -= call.bytes;
    if (call.items !== undefined) this.#contention.ended(call.items);
    if (this.#throttle !== undefined && call.page?.hasValues === true)
      this.#throttle.refund(call.page.reservedTokens - pageCost(call.page.keys, this.options.throttle!.perByte));
    if (call.last !== null) (call.flow as CallFlow).limit.ended(call.last.sentMs, call.wasQueued, nowMs);
    this.#queue.finish(call, call.flow!, this.#sampleOf(call, hasFailed, nowMs));
  }

  /** Takes a call that has ended unsent out of the queue. */
  remove(call: Call): void {
    if (call.items !== undefined && call.flow !== undefined) this.#contention.ended(call.items);
    if (!call.isWaiting) return;
    this.#queue.remove(call, call.flow!);
    this.#queue.admit();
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
    call.cost = call.baseCost === 0 ? 0 : call.baseCost + call.payloadBytes / BYTES_PER_UNIT;
    const flow = call.flow!;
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
    if (isBackground(call) && call.flow!.inFlightCount < RESERVED_BACKGROUND_CALLS) return true;
    return fits && this.inFlight < maxInFlight && this.#inFlightBytes + call.bytes <= maxInFlightBytes;
  }

  resume(call: Call, nowMs: number): boolean {
    const refusal = this.handler.pacing.extendIfPaced(call) ? undefined : call.flow!.refusalOf(call, nowMs);
    this.handler.waited(call);
    if (refusal === undefined) return true;
    this.handler.failureQueue.add(() => {
      const error = refusal === 'late' ? failures.queueTimeoutError : failures.shedByClient;
      if (call.phase !== 'ended') this.handler.rejectUnsent(call, error(call));
    });
    return false;
  }

  start(call: Call): void {
    if (call.steps !== undefined) call.steps.hasStarted = true;
    this.#inFlightBytes += call.bytes;
    this.handler.begin(call);
  }

  /** Returns undefined for a call that says nothing about the load, such as one that was refused at once. */
  #sampleOf(call: Call, hasFailed: boolean, nowMs: number): LatencySample | undefined {
    const { last, cost, concurrency } = call;
    if (last === null || last.sentMs === 0 || cost === 0) return undefined;
    const flow = call.flow as CallFlow;
    const [latencyMs, targetMs] = [nowMs - last.sentMs, targetMsOf(call)];
    // A node reports the longest of its queues, which need not be the one that this call was in.
    const atNodeMs = Math.min(latencyMs, last.channel.queuedMs);
    // An external back end reports no queue, and no node reports one in the network, so the limit grows only for early replies.
    const earlyMs = last.channel.activity.reportsLoad ? last.request.timeoutMs / 4 - targetMs : 0;
    const lateMs = concurrency > LIMIT.initial ? latencyMs - earlyMs : 0;
    const ownMs = Math.max(atNodeMs, lateMs, Math.min(latencyMs, this.processLoad.queuedMs(nowMs)));
    if (call.mutates) flow.lastWriteAtMs = nowMs;
    // Property 2: the quick read of an update shows neither room for more writes nor how long a write takes.
    // Property 1: a transaction's reads do count, because commits alone would give it too large a reserve.
    const isBesideWrites = call.kind === 'write' && !call.mutates && nowMs - flow.lastWriteAtMs < targetMs;
    if ((hasFailed || isBesideWrites) && ownMs <= targetMs) return undefined;
    // Every call counts as queued at the busiest node, where the work in flight would otherwise pile up.
    const queuedMs = flow.longestQueuedMs(call, ownMs);
    // The node refuses a call that its own queue makes late.
    const serviceMs = Math.min(latencyMs - Math.max(0, atNodeMs - targetMs), SERVICE_MAX_MS);
    // Property 1: a call waits there once. Divided among a write's steps, that wait would overstate a commit's time.
    const fixedMs = Math.min(atNodeMs, targetMs, serviceMs);
    const stepMs = (serviceMs - fixedMs) / call.stepCount;
    return { latencyMs: latencyMs - ownMs + queuedMs, queuedMs, targetMs, stepMs, fixedMs };
  }
}

/**
 * Property 1: the time in service of earlier work says nothing about the next. It expires when no call is left, or when
 * a whole call has run since the last one ended, as beside a stalled call. Property 2: a call from a backlog is no new
 * work, and one quick reply must not take away the reserve of those behind it.
 */
class CallLimit extends AdaptiveLimit {
  #lastEndedAtMs = -Infinity;

  forgetServiceTime(): void {
    this.stepMs = this.fixedMs = 0;
  }

  /** Call this before the call's sample is recorded. */
  ended(sentMs: number, wasQueued: boolean, nowMs: number): void {
    if (!wasQueued && this.#lastEndedAtMs < sentMs) this.forgetServiceTime();
    this.#lastEndedAtMs = nowMs;
  }
}

class CallFlow extends Flow<Call> {
  declare readonly limit: CallLimit;
  lastWriteAtMs = -Infinity;
  #longestMs = 0;
  #longestConcurrency = 0;

  /** Returns the longest queueing delay of about the last round of calls, scaled down if less work is now in flight. */
  longestQueuedMs({ cost, concurrency }: Call, queuedMs: number): number {
    this.#longestMs *= 1 - cost / concurrency;
    const earlierMs = this.#longestMs * Math.min(1, concurrency / this.#longestConcurrency);
    if (queuedMs >= earlierMs) [this.#longestMs, this.#longestConcurrency] = [queuedMs, concurrency];
    return Math.max(queuedMs, earlierMs);
  }
}

/** Property 4: writes and commits get equal shares of one limit. With two limits, one kind could take nearly all. */
function createFlows(): Record<WorkKind | 'large' | 'contended', CallFlow> {
  const create = (limit = new CallLimit(LIMIT)): CallFlow => new CallFlow(limit);
  const write = create();
  return { read: create(), write, commit: create(write.limit), large: create(), contended: create() };
}

function targetMsOf({ startedMs, deadlineMs }: Call): number {
  return TARGET_SHARE * (deadlineMs - startedMs);
}

/** Whether the call is the SDK's own traffic. */
function isBackground({ traffic }: Call): boolean {
  return traffic !== 'application' && traffic !== 'batch' && traffic !== 'scan';
}
