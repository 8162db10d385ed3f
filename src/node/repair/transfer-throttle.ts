/**
 * Throttles rebalance and recovery transfers. While a node serves clients and its event loop is saturated, the transfer
 * pauses between slices of work, but keeps a minimum share of the time. A learner waits for each reply before it
 * requests more, so the pauses slow every node involved. An operator can also limit the bytes received per second.
 */
import {
  COPY_SHARE_MIN,
  TRANSFER_BUSY_CALLS_PER_SECOND,
  TRANSFER_SATURATION,
  URGENT_TRANSFER_SHARE_MIN,
} from '../../core/defaults.js';
import type { Clock, Timer } from '../../ports/clock.js';

/** How long a throttled transfer runs between two pauses. */
const SLICE_MS = 50;
/** Urgent work runs unthrottled for this long, so that a node recovers quickly from a brief outage. */
const GRACE_MS = 1_000;
/** Longest pause of a throttled transfer. It must stay well below the timeout of peer requests. */
const PAUSE_MS_MAX = 1_000;
/** After this much idle time, the next request counts as the start of a new transfer. */
const IDLE_RESET_MS = 3_000;
/**
 * The transfer's share of the time is multiplied by this after a saturated slice, and divided by it after any other.
 */
const DUTY_CYCLE_FACTOR = 0.8;

export interface TransferLimits {
  /** The most that this node receives in a bulk copy. Unlimited by default. */
  readonly bytesPerSecond?: number | undefined;
}

export class TransferThrottle {
  readonly bytesPerSecond: number;
  /** Work queued during the current pause. Undefined when not paused. */
  #waiting: (() => void)[] | undefined;
  readonly #timers = new Set<Timer>();
  #isStopped = false;
  #sliceStartedAtMs = 0;
  #lastWorkAtMs = -Infinity;
  /** The fraction of the time for which the transfer runs. */
  #dutyCycle = 1;
  /** The time at which the rate limit covers all bytes received so far. */
  #rateLimitedUntilMs = -Infinity;
  #counters: { readonly atMs: number; readonly calls: number; readonly activeMs: number };
  #load = { callsPerSecond: 0, utilization: 0 };

  /**
   * @param calls - Returns the number of client requests served so far.
   * @param isUrgent - Returns false during a bulk copy, when every key still has all its voters.
   */
  constructor(
    private readonly clock: Clock,
    private readonly calls: () => number,
    private readonly isUrgent: () => boolean,
    { bytesPerSecond = Infinity }: TransferLimits = {},
  ) {
    this.bytesPerSecond = bytesPerSecond;
    this.#counters = { atMs: clock.monotonicMs(), calls: 0, activeMs: clock.activeMs?.() ?? 0 };
  }

  /** Whether the client request rate is at least `TRANSFER_BUSY_CALLS_PER_SECOND`. */
  get isBusy(): boolean {
    this.#sample(this.clock.monotonicMs());
    return this.#load.callsPerSecond >= TRANSFER_BUSY_CALLS_PER_SECOND;
  }

  /** Runs `work` immediately, or after the pause if one is due. Order is preserved. */
  run(work: () => void): void {
    if (this.#isStopped) return;
    if (this.#waiting === undefined) this.#pauseIfDue();
    if (this.#waiting === undefined) work();
    else this.#waiting.push(work);
  }

  /** Counts bytes of a bulk copy, and calls `next` once the rate limit allows more. */
  received(bytes: number, next: () => void): void {
    const nowMs = this.clock.monotonicMs();
    const costMs = (1_000 * bytes) / this.bytesPerSecond;
    this.#rateLimitedUntilMs = Math.max(this.#rateLimitedUntilMs + costMs, nowMs);
    if (this.#rateLimitedUntilMs > nowMs) this.#schedule(this.#rateLimitedUntilMs - nowMs, next);
    else next();
  }

  /** Discards the queued work. */
  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers) timer.cancel();
  }

  #schedule(delayMs: number, run: () => void): void {
    if (this.#isStopped) return;
    const timer = this.clock.setTimer(delayMs, () => {
      this.#timers.delete(timer);
      run();
    });
    this.#timers.add(timer);
  }

  #pauseIfDue(): void {
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.#lastWorkAtMs > IDLE_RESET_MS) {
      this.#sliceStartedAtMs = this.isUrgent() ? nowMs + GRACE_MS : nowMs;
      this.#dutyCycle = 1;
      this.#sample(nowMs);
    }
    this.#lastWorkAtMs = nowMs;
    const sliceMs = nowMs - this.#sliceStartedAtMs;
    if (sliceMs < SLICE_MS) return;
    this.#sliceStartedAtMs = nowMs;
    this.#sample(nowMs);
    const isSaturated = this.#load.callsPerSecond > 0 && this.#load.utilization > TRANSFER_SATURATION;
    const share = isSaturated ? this.#dutyCycle * DUTY_CYCLE_FACTOR : this.#dutyCycle / DUTY_CYCLE_FACTOR;
    this.#dutyCycle = Math.min(1, Math.max(share, this.isUrgent() ? URGENT_TRANSFER_SHARE_MIN : COPY_SHARE_MIN));
    const pauseMs = Math.min(PAUSE_MS_MAX, sliceMs / this.#dutyCycle - sliceMs);
    if (pauseMs < 1) return;
    const waiting: (() => void)[] = (this.#waiting = []);
    this.#schedule(pauseMs, () => {
      this.#waiting = undefined;
      this.#sliceStartedAtMs = this.#lastWorkAtMs = this.clock.monotonicMs();
      for (const work of waiting) work();
    });
  }

  /** Measures the load since the last sample. */
  #sample(nowMs: number): void {
    const { atMs, calls, activeMs } = this.#counters;
    // Keep the last result if it is recent. Requests arrive in batches, so a very short interval could make a busy node
    // look idle.
    if (nowMs - atMs < SLICE_MS) return;
    this.#counters = { atMs: nowMs, calls: this.calls(), activeMs: this.clock.activeMs?.() ?? 0 };
    this.#load = {
      callsPerSecond: ((this.#counters.calls - calls) * 1_000) / (nowMs - atMs),
      utilization: (this.#counters.activeMs - activeMs) / (nowMs - atMs),
    };
  }
}
