/**
 * Batches attempts into frames. Queued attempts are sent at the end of the event loop iteration, or slightly later if
 * many calls are in flight.
 *
 * A frame costs both sides as much as dozens of the calls in it. Closed-loop callers, which make a new call after each
 * reply, split every reply frame into one request frame per node, so frames shrink to a few calls. To prevent that, a
 * small batch waits for the outstanding replies and the calls that follow them, as in Nagle's algorithm (RFC 896). A
 * timer bounds the wait. Calls that do not follow a reply never wait.
 */
import { FULL_FRAME_CALLS, LARGE_VALUE_BYTES, LINGER_FROM_CALLS } from '../../core/defaults.js';
import { perLevel } from '../../core/level.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { CallAttempt, Call } from '../call.js';

/** A batch is sent once it holds this many times as many calls as are still awaiting replies. */
const QUEUED_TO_PENDING_RATIO = 8;
/** A frame with this fraction of all pending calls is sent immediately, so that node and client work in parallel. */
const FLUSH_THRESHOLD_FRACTION = 1 / 3;
/** The largest fraction of a call's remaining time that may be spent waiting for a batch. */
const MAX_WAIT_TIMEOUT_FRACTION = 0.1;
/** The resolution of timers. Shorter waits are skipped. */
const TIMER_RESOLUTION_MS = 1;

/** The attempts at one consistency level. Levels are separate so that fast calls never wait for slower ones. */
interface LevelCounters {
  /** The number of attempts that are queued or awaiting a reply. */
  open: number;
  queued: number;
  /** The latency of the most recent reply. */
  latencyMs: number;
}

export class FrameBatcher {
  readonly #countersByLevel = perLevel((): LevelCounters => ({ open: 0, queued: 0, latencyMs: 0 }));
  /** The counters of each consistency level that has requests queued for sending. */
  #levelsWithQueuedCalls: LevelCounters[] = [];
  /** One callback per connection with queued attempts. Each sends one frame. */
  #flushCallbacks: (() => void)[] = [];
  #queuedCount = 0;
  #outstandingCount = 0;
  /** Attempts that ended minus attempts that started in this event loop iteration. */
  #endedMinusStarted = 0;
  #isUrgent = false;
  #isCheckScheduled = false;
  #timer: Timer | undefined;

  /** `maxMs` is the longest wait. With 0, attempts are sent at the end of the event loop iteration. */
  constructor(
    private readonly maxMs: number,
    private readonly clock: Clock,
  ) {}

  /** The target number of calls per batch sent to one node, or 0 if there is too little traffic for batching. */
  get frameCalls(): number {
    const callers = this.#outstandingCount + Math.max(0, this.#endedMinusStarted);
    return this.maxMs === 0 || callers < LINGER_FROM_CALLS / 2 ? 0 : Math.max(FULL_FRAME_CALLS, callers / 2);
  }

  /**
   * Whether more replies than new calls were seen in this event loop iteration, so a reply probably triggered the next
   * call.
   */
  get isTriggeredByReply(): boolean {
    return this.#endedMinusStarted > 0;
  }

  /** Records an attempt that is about to be queued. The caller must call `ended` later. */
  began({ call, previous, request }: CallAttempt): void {
    const lane = this.#countersFor(call);
    if (lane.queued === 0) this.#levelsWithQueuedCalls.push(lane);
    lane.open += 1;
    lane.queued += 1;
    this.#outstandingCount += 1;
    this.#queuedCount += 1;
    this.#endedMinusStarted -= 1;
    this.#isUrgent ||=
      this.#endedMinusStarted < 0 ||
      previous !== null ||
      call.payloadBytes > LARGE_VALUE_BYTES ||
      request.timeoutMs * MAX_WAIT_TIMEOUT_FRACTION < this.maxMs;
    this.#scheduleCheck();
  }

  /** Records that an attempt was answered, lost or abandoned. */
  ended({ call, sentMs }: CallAttempt, nowMs: number): void {
    const lane = this.#countersFor(call);
    lane.open -= 1;
    this.#outstandingCount -= 1;
    if (sentMs > 0) lane.latencyMs = nowMs - sentMs;
    this.#endedMinusStarted += 1;
    this.#scheduleCheck();
  }

  /** Calls `flush` once, when the queued attempts should be sent. */
  whenDue(flush: () => void): void {
    this.#flushCallbacks.push(flush);
  }

  /**
   * Called after an attempt is queued. Sends full frames as soon as every reply has been followed by a new call.
   * Waiting for the end of the event loop iteration would leave the nodes idle while the client reads more replies.
   */
  joined(): void {
    if (this.#endedMinusStarted !== 0 || this.#isUrgent || this.#outstandingCount < LINGER_FROM_CALLS) return;
    if (this.#framesAverageAtLeast(this.#outstandingCount * FLUSH_THRESHOLD_FRACTION)) this.#flush();
  }

  /** Returns whether the pending frames hold at least this many calls on average. */
  #framesAverageAtLeast(calls: number): boolean {
    return this.#queuedCount >= this.#flushCallbacks.length * calls;
  }

  /** Returns the batching counters for the call's consistency level. Key listings have no level and count as ONE. */
  #countersFor({ level }: Call): LevelCounters {
    const lanes = this.#countersByLevel;
    return level === 'QUORUM' ? lanes.QUORUM : level === 'ALL' ? lanes.ALL : lanes.ONE;
  }

  #scheduleCheck(): void {
    if (this.#isCheckScheduled) return;
    this.#isCheckScheduled = true;
    this.clock.defer(this.#flushOrWait);
  }

  readonly #flushOrWait = (): void => {
    this.#isCheckScheduled = false;
    this.#endedMinusStarted = 0;
    if (this.#queuedCount === 0) return;
    const waitMs = this.#waitMs();
    if (waitMs < TIMER_RESOLUTION_MS) this.#flush();
    else this.#timer ??= this.clock.setTimer(waitMs, this.#flush);
  };

  #waitMs(): number {
    if (
      this.#isUrgent ||
      this.#framesAverageAtLeast(Math.min(FULL_FRAME_CALLS * 2, this.#outstandingCount * FLUSH_THRESHOLD_FRACTION))
    )
      return 0;
    let waitMs = this.maxMs;
    for (const { open, queued, latencyMs } of this.#levelsWithQueuedCalls) {
      if (open < LINGER_FROM_CALLS || queued >= (open - queued) * QUEUED_TO_PENDING_RATIO) return 0;
      waitMs = Math.min(waitMs, latencyMs);
    }
    return waitMs;
  }

  readonly #flush = (): void => {
    const flushes = this.#flushCallbacks;
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const lane of this.#levelsWithQueuedCalls) lane.queued = 0;
    this.#levelsWithQueuedCalls = [];
    this.#flushCallbacks = [];
    this.#queuedCount = 0;
    this.#isUrgent = false;
    for (const flush of flushes) flush();
  };
}
