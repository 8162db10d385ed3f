/**
 * Shares CPU time between connections with start-time fair queueing (Goyal et al., 1996). Work runs in short slices,
 * and the connection that has used the least time goes next. Rejected requests count too, so a client that floods the
 * node with invalid requests delays itself.
 */
import type { Clock } from '../../ports/clock.js';

/** Work budget per event loop iteration, after which sockets are polled for other clients' requests. */
const ITERATION_BUDGET_MS = 4;
/**
 * A backlog may use as much time as the rest of the iteration did, up to this limit. Reading a request costs less than
 * serving it, so the backlog moves on to admission control, which can refuse it.
 */
const BACKLOG_BUDGET_MAX_MS = 50;
/** How long one connection may run before it must yield. */
const SLICE_MS = 1;

/** gRPC overhead charged per call. The smallest unary call was measured at 0.09 ms in total. */
const CALL_OVERHEAD_MS = 0.07;

/** A task for the scheduler. `sinceMs` is when the task was submitted, on the monotonic clock. */
type Work = (sinceMs: number) => void;

interface Caller {
  /** The connection's virtual time: the scheduler's virtual time when it arrived, plus the time it has used. */
  servedMs: number;
  readonly waiting: { readonly work: Work; readonly sinceMs: number }[];
}

export class FairScheduler {
  #callers = new Map<string, Caller>();
  readonly #waitingCallers = new Set<Caller>();
  /** The scheduler's virtual time, taken from the last connection served. New connections start here. */
  #virtualTimeMs = 0;
  /** Time used in this event loop iteration. */
  #iterationUsedMs = 0;
  #sliceStartedAtMs = 0;
  #isScheduled = false;
  #scheduledAtMs = 0;

  constructor(private readonly clock: Clock) {}

  /** Whether the running work has used its time slice and should reschedule with {@link later}. */
  get isOver(): boolean {
    return this.clock.monotonicMs() - this.#sliceStartedAtMs > SLICE_MS;
  }

  /**
   * Runs the work now and returns true if it is this connection's turn and the time budget allows. Otherwise queues the
   * work and returns false.
   */
  run(who: string, work: Work): boolean {
    const caller = this.#callerNamed(who);
    const isNext =
      this.#waitingCallers.size === 0 || (caller.waiting.length === 0 && caller.servedMs <= this.#virtualTimeMs);
    if (isNext && this.#iterationUsedMs <= ITERATION_BUDGET_MS) {
      this.#serve(caller, work);
      return true;
    }
    this.later(who, work);
    return false;
  }

  /** Charges a connection the fixed overhead of one gRPC call. */
  countCall(who: string): void {
    this.#callerNamed(who).servedMs += CALL_OVERHEAD_MS;
    this.#iterationUsedMs += CALL_OVERHEAD_MS;
    this.#schedule();
  }

  /** Runs the work at the end of this event loop iteration. It bypasses the queue but is charged to the connection. */
  atEnd(who: string, work: () => void): void {
    this.clock.defer(() => this.#runAndChargeTime(this.#callerNamed(who), work));
  }

  /**
   * Runs the work directly after the current socket read, which saves an event loop iteration over {@link atEnd}. Use
   * it to flush replies only if all are ready, because sending two batches costs more than it saves.
   */
  afterReading(who: string, work: () => void): void {
    process.nextTick(() => this.#runAndChargeTime(this.#callerNamed(who), work));
  }

  later(who: string, work: Work): void {
    const caller = this.#callerNamed(who);
    caller.waiting.push({ work, sinceMs: this.clock.monotonicMs() });
    this.#waitingCallers.add(caller);
    this.#schedule();
  }

  #callerNamed(who: string): Caller {
    let caller = this.#callers.get(who);
    if (caller === undefined) {
      caller = { servedMs: this.#virtualTimeMs, waiting: [] };
      this.#callers.set(who, caller);
    }
    // Advance an idle connection to the current virtual time, so that it cannot save up CPU time for a later burst.
    if (caller.waiting.length === 0) caller.servedMs = Math.max(caller.servedMs, this.#virtualTimeMs);
    return caller;
  }

  #serve(caller: Caller, work: Work, sinceMs?: number): void {
    this.#virtualTimeMs = caller.servedMs;
    this.#runAndChargeTime(caller, (nowMs) => work(sinceMs ?? nowMs));
  }

  #runAndChargeTime(caller: Caller, work: (nowMs: number) => void): void {
    // Schedule first, so that the remaining slices of a frame join the batches that this slice opens.
    this.#schedule();
    this.#sliceStartedAtMs = this.clock.monotonicMs();
    try {
      work(this.#sliceStartedAtMs);
    } finally {
      const tookMs = this.clock.monotonicMs() - this.#sliceStartedAtMs;
      caller.servedMs += tookMs;
      this.#iterationUsedMs += tookMs;
    }
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#scheduledAtMs = this.clock.monotonicMs();
    this.clock.defer(() => {
      this.#isScheduled = false;
      this.#runQueued();
    });
  }

  #runQueued(): void {
    const otherWorkMs = this.clock.monotonicMs() - this.#scheduledAtMs - this.#iterationUsedMs;
    const budgetMs = Math.min(BACKLOG_BUDGET_MAX_MS, Math.max(ITERATION_BUDGET_MS, otherWorkMs));
    this.#iterationUsedMs = 0;
    while (this.#waitingCallers.size > 0 && this.#iterationUsedMs <= budgetMs) {
      const caller = this.#leastServedCaller();
      const { work, sinceMs } = caller.waiting.shift()!;
      if (caller.waiting.length === 0) this.#waitingCallers.delete(caller);
      this.#serve(caller, work, sinceMs);
    }
    this.#iterationUsedMs = 0;
    this.#scheduledAtMs = this.clock.monotonicMs();
    // Forget each connection's CPU usage once no work is queued.
    if (this.#waitingCallers.size === 0) this.#callers = new Map();
  }

  #leastServedCaller(): Caller {
    let next: Caller | undefined;
    for (const caller of this.#waitingCallers) if (next === undefined || caller.servedMs < next.servedMs) next = caller;
    return next!;
  }
}
