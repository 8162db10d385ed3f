/**
 * Client-side admission control. Applies backpressure by limiting the rate and concurrency of calls and queueing the
 * rest, and load shedding by refusing calls that cannot finish in time.
 */
import { LARGE_IN_FLIGHT_BYTES, LARGE_VALUE_BYTES } from '../../core/defaults.js';
import type { FulcrumError } from '../../core/errors.js';
import { keysCost, pageCost, reservePage } from '../../core/limits/page-cost.js';
import { ThroughputEstimator } from '../../core/limits/throughput-estimator.js';
import { BacklogEstimator } from './backlog-estimator.js';
import { CallQueue } from './call-queue.js';
import { CommitQueue, isCommit } from './commit-queue.js';
import type { Call } from '../call.js';
import type { Clock } from '../../ports/clock.js';
import type { Events } from '../events.js';
import * as failures from '../failures.js';
import type { TrafficClass } from '../resilience/fair-queue.js';
import type { Pacing } from './pacing.js';
import { Throttle, type ThrottleOptions } from '../resilience/throttle.js';

/** Refusals are delayed so that callers that retry in a tight loop cannot starve admitted calls of CPU time. */
const REFUSAL_PAUSE_MS = 100;
/** Under overload, the oldest queued call is failed if the newest call's remaining time is longer by this factor. */
const NEWER_WORK_FACTOR = 2;
/** The maximum number of calls that poll for a circuit breaker to close. The others stay queued and use no CPU. */
const BREAKER_WAITERS_MAX = 256;
/** The SDK's own traffic, which does not queue behind the application's calls. */
const BACKGROUND_TRAFFIC: readonly TrafficClass[] = ['lease', 'outcome', 'lock', 'watch', 'cache'];
/** Each class of background traffic may have this many calls in flight even if the client is at its limits. */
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

export class AdmissionQueue {
  readonly #queue: CallQueue;
  readonly #largeWrites: LargeWriteQueue;
  readonly #commits: CommitQueue;
  readonly #backgroundByClass = new Map<TrafficClass, { readonly line: CallQueue; inFlight: number }>();
  /** The background queues that may have calls. */
  readonly #activeBackgroundQueues = new Set<CallQueue>();
  readonly #throttle: Throttle | undefined;
  /** The number of admitted calls that have not ended. */
  inFlight = 0;
  #inFlightBytes = 0;
  /** The number of refused calls whose error is being delayed. */
  #delayedRefusalCount = 0;
  /** The throughput estimate, kept only while calls are queued. */
  #backlog: BacklogEstimator | undefined;
  /** Calls that left the queue and found the circuit breakers open. */
  readonly #callsAwaitingBreaker = new Set<Call>();
  #admitting = false;
  #isClosed = false;

  constructor(
    private readonly options: AdmissionOptions,
    private readonly clock: Clock,
    private readonly events: Events,
    private readonly handler: AdmissionHandler,
  ) {
    this.#queue = new CallQueue(options.maxWaiting);
    this.#largeWrites = new LargeWriteQueue(options.maxWaiting);
    this.#commits = new CommitQueue(options.maxInFlight + options.maxWaiting);
    for (const traffic of BACKGROUND_TRAFFIC)
      this.#backgroundByClass.set(traffic, { line: new CallQueue(Infinity), inFlight: 0 });
    if (options.throttle !== undefined) this.#throttle = new Throttle(options.throttle, clock);
  }

  /** Calls that had to wait for the throttle. */
  throttled = 0;

  /** The number of calls that are queued because of the rate limit or the concurrency limit. */
  get waiting(): number {
    const background = [...this.#activeBackgroundQueues].reduce((sum, { size }) => sum + size, 0);
    return (
      background +
      this.#queue.size +
      this.#largeWrites.line.size +
      this.#commits.line.size +
      (this.#throttle?.waiting ?? 0)
    );
  }

  /** The total size of the large values in flight. */
  get largeBytes(): number {
    return this.#largeWrites.pace.inFlightBytes;
  }

  /** True if no call is in flight, queued for admission, or awaiting a delayed refusal. */
  get isEmpty(): boolean {
    return (
      this.inFlight + this.#delayedRefusalCount === 0 &&
      this.#queue.isEmpty &&
      this.#largeWrites.line.isEmpty &&
      this.#commits.line.isEmpty
    );
  }

  enter(call: Call): void {
    // A batch that was started before `close` may finish.
    const continuesBatch = call.continuesBatch && this.inFlight > 0;
    if (this.#isClosed && !continuesBatch) this.handler.rejectUnsent(call, failures.clientIsClosed(call));
    else if (this.#throttle === undefined) this.#admitOrEnqueue(call);
    else this.#applyRateLimit(this.#throttle, call);
  }

  /** Records that an admitted call has to wait for a circuit breaker. */
  block(call: Call): void {
    call.wasQueued = true;
    this.#callsAwaitingBreaker.add(call);
  }

  /** Records the end of an admitted call and admits queued calls. */
  left(call: Call): void {
    if (!this.#queue.isEmpty) this.#recordLatency(call);
    if (this.#callsAwaitingBreaker.size > 0) this.#callsAwaitingBreaker.delete(call);
    this.#adjustInFlightCount(call, -1);
    this.#inFlightBytes -= call.bytes;
    if (isCommit(call)) this.#commits.ended(call, this.clock.monotonicMs());
    if (hasLargePayload(call)) this.#largeWrites.pace.ended(call.bytes, this.clock.monotonicMs());
    if (this.#throttle !== undefined && call.page?.hasValues === true)
      this.#throttle.refund(call.page.reservedTokens - pageCost(call.page.keys, this.options.throttle!.perByte));
    this.admit();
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
    const background = this.#backgroundByClass.get(call.traffic)?.line;
    const line = background ?? this.#queueFor(call);
    if (line.isEmpty && this.#hasCapacityFor(call)) return this.#begin(call);
    if (background !== undefined) this.#activeBackgroundQueues.add(background);
    const refusal = hasLargePayload(call)
      ? this.#largeWrites.refusal(call, false, this.clock.monotonicMs())
      : undefined;
    if (refusal !== undefined && !this.handler.pacing.extendIfPaced(call)) this.#refuse(call, refusal);
    else if (line.join(call)) this.handler.wait(call);
    else this.handler.rejectUnsent(call, failures.queueIsFull(call, line.size));
  }

  #queueFor(call: Call): CallQueue {
    if (hasLargePayload(call)) return this.#largeWrites.line;
    const commits = this.#commits;
    return isCommit(call) && !(commits.hasCapacity && commits.line.isEmpty) ? commits.line : this.#queue;
  }

  #refuse(call: Call, refusal: FulcrumError): void {
    call.phase = 'shed';
    this.#delayedRefusalCount += 1;
    this.clock.setTimer(REFUSAL_PAUSE_MS, () => {
      this.#delayedRefusalCount -= 1;
      this.handler.rejectUnsent(call, refusal);
    });
  }

  #begin(call: Call): void {
    this.#adjustInFlightCount(call, 1);
    call.concurrency = this.inFlight;
    this.#inFlightBytes += call.bytes;
    if (isCommit(call)) this.#commits.began(call);
    if (hasLargePayload(call)) this.#largeWrites.pace.began(call.bytes, this.clock.monotonicMs());
    this.handler.begin(call);
  }

  #adjustInFlightCount({ traffic }: Call, change: number): void {
    this.inFlight += change;
    const background = this.#backgroundByClass.get(traffic);
    if (background !== undefined) background.inFlight += change;
  }

  #recordLatency({ last, concurrency }: Call): void {
    if (last === null || last.sentMs === 0) return;
    this.#backlog ??= new BacklogEstimator();
    this.#backlog.record(this.clock.monotonicMs() - last.sentMs, Math.max(concurrency, this.inFlight));
  }

  /** Starts the queued calls that fit the limits. Guards against reentry, because calls can fail synchronously. */
  admit(): void {
    if (this.#admitting) return;
    this.#admitting = true;
    this.#admitFrom(this.#queue);
    this.#admitFrom(this.#largeWrites.line);
    this.#admitFrom(this.#commits.line);
    for (const line of this.#activeBackgroundQueues) {
      this.#admitFrom(line);
      if (line.isEmpty) this.#activeBackgroundQueues.delete(line);
    }
    if (this.#queue.isEmpty) this.#backlog = undefined;
    this.#admitting = false;
  }

  #admitFrom(line: CallQueue): void {
    for (let call = line.first; call !== undefined && this.#hasCapacityFor(call); call = line.first) {
      const decision = this.#decide(call, line, this.clock.monotonicMs());
      if (decision === 'hold') return;
      line.leave();
      this.handler.waited(call);
      if (decision === 'send') this.#begin(call);
      else this.handler.rejectUnsent(call, decision);
    }
  }

  /** Decides whether to send, hold or fail the call at the front of a queue. */
  #decide(call: Call, line: CallQueue, nowMs: number): 'send' | 'hold' | FulcrumError {
    if (this.handler.pacing.extendIfPaced(call)) return 'send';
    if (nowMs >= call.deadlineMs) return failures.queueTimeoutError(call);
    if (this.#backgroundByClass.has(call.traffic)) return 'send';
    if (this.#callsAwaitingBreaker.size >= BREAKER_WAITERS_MAX) return 'hold';
    if (hasLargePayload(call)) return this.#largeWrites.refusal(call, true, nowMs) ?? 'send';
    const forCommit = isCommit(call) ? this.#commits.decide(call, nowMs) : 'send';
    if (forCommit !== 'send' || line !== this.#queue) return forCommit;
    const backlog = this.#backlog;
    const { size, lastDeadlineMs } = this.#queue;
    if (backlog === undefined || backlog.maySend(call.deadlineMs - nowMs, this.inFlight, size)) return 'send';
    // Under sustained overload, fail the oldest call: it has too little time left to be sent, and keeping it at the
    // front would block newer calls that can still finish.
    const lastLeftMs = lastDeadlineMs - nowMs;
    const isOverloaded = !backlog.canFinish(this.inFlight + size, lastLeftMs);
    const hasNewerWork = lastLeftMs > NEWER_WORK_FACTOR * (call.deadlineMs - nowMs);
    return isOverloaded && hasNewerWork ? failures.queueTimeoutError(call) : 'hold';
  }

  /** Returns whether the call fits the in-flight limits. An idle client admits a call of any size. */
  #hasCapacityFor(call: Call): boolean {
    const { maxInFlight, maxInFlightBytes } = this.options;
    if (this.inFlight === 0) return true;
    if ((this.#backgroundByClass.get(call.traffic)?.inFlight ?? Infinity) < RESERVED_BACKGROUND_CALLS) return true;
    if (hasLargePayload(call) && !this.#largeWrites.hasCapacity) return false;
    if (isCommit(call) && !this.#commits.hasCapacity) return false;
    return this.inFlight < maxInFlight && this.#inFlightBytes + call.bytes <= maxInFlightBytes;
  }
}

/**
 * A separate queue for writes of large values. A few of them saturate a cluster, and any more would time out on the
 * nodes with an unknown outcome. They wait in the client instead, where a failure is definite. A write that cannot
 * finish before its deadline is refused early.
 */
class LargeWriteQueue {
  readonly line: CallQueue;
  readonly pace = new ThroughputEstimator(LARGE_IN_FLIGHT_BYTES / 2);

  constructor(maxWaiting: number) {
    this.line = new CallQueue(maxWaiting);
  }

  /** Whether another large write may start. */
  get hasCapacity(): boolean {
    return this.pace.inFlightBytes < LARGE_IN_FLIGHT_BYTES;
  }

  /** Returns an OVERLOADED error if the call cannot finish in time. `isNext` is true at the front of the queue. */
  refusal(call: Call, isNext: boolean, nowMs: number): FulcrumError | undefined {
    const waitingBytes = isNext ? 0 : this.line.bytes;
    // Always allow a short queue, so that the next write is ready when one finishes.
    if (!isNext && waitingBytes < LARGE_IN_FLIGHT_BYTES) return undefined;
    const missingMs = nowMs + this.pace.msFor(call.bytes, waitingBytes) - call.deadlineMs;
    return missingMs <= 0
      ? undefined
      : failures.largeWriteBacklog(call, this.pace.inFlightBytes + waitingBytes, missingMs);
  }
}

export function hasLargePayload({ payloadBytes }: Call): boolean {
  return payloadBytes > LARGE_VALUE_BYTES;
}
