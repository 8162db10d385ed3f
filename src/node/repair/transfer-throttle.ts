/**
 * Throttles rebalance and recovery transfers by pausing between slices of work, in proportion to client load. A learner
 * waits for each reply before it requests more, so the pauses slow every node involved. An idle node does not pause.
 */
import { COPY_PAUSE_FACTOR_MAX, TRANSFER_BUSY_CALLS_PER_SECOND, TRANSFER_PAUSE_FACTOR } from '../../core/defaults.js';
import type { Clock, Timer } from '../../ports/clock.js';

/** How long a throttled transfer runs between two pauses. */
const SLICE_MS = 50;
/** Urgent work runs unthrottled for this long, so that a node recovers quickly from a brief outage. */
const GRACE_MS = 1_000;
/** Longest pause of a throttled transfer. It must stay well below the timeout of peer requests. */
const PAUSE_MS_MAX = 2_500;
/** After this much idle time, the next request counts as the start of a new transfer. */
const IDLE_RESET_MS = 3_000;

export class TransferThrottle {
  /** Work queued during the current pause. Undefined when not paused. */
  #waiting: (() => void)[] | undefined;
  #timer: Timer | undefined;
  #sliceFromMs = 0;
  #workedMs = -Infinity;
  /** The last sample of the client request counter. */
  #counted: { readonly atMs: number; readonly calls: number };
  #wasBusy = 0;

  /**
   * @param calls - Returns the number of client requests served so far.
   * @param isUrgent - Returns false during a bulk copy, when every key still has all its voters.
   */
  constructor(
    private readonly clock: Clock,
    private readonly calls: () => number,
    private readonly isUrgent: () => boolean,
  ) {
    this.#counted = { atMs: clock.monotonicMs(), calls: 0 };
  }

  /** Whether the client request rate is at least half of `TRANSFER_BUSY_CALLS_PER_SECOND`. */
  get isBusy(): boolean {
    return this.#busy(this.clock.monotonicMs()) >= 0.5;
  }

  /** Runs `work` immediately, or after the pause if one is due. Order is preserved. */
  run(work: () => void): void {
    if (this.#waiting === undefined) this.#pauseIfDue();
    if (this.#waiting === undefined) work();
    else this.#waiting.push(work);
  }

  /** Discards the queued work. */
  stop(): void {
    this.#timer?.cancel();
  }

  #pauseIfDue(): void {
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.#workedMs > IDLE_RESET_MS) {
      this.#sliceFromMs = this.isUrgent() ? nowMs + GRACE_MS : nowMs;
      this.#counted = { atMs: nowMs, calls: this.calls() };
    }
    this.#workedMs = nowMs;
    const sliceMs = nowMs - this.#sliceFromMs;
    if (sliceMs < SLICE_MS) return;
    this.#sliceFromMs = nowMs;
    const times = Math.min(
      TRANSFER_PAUSE_FACTOR * this.#busy(nowMs),
      this.isUrgent() ? TRANSFER_PAUSE_FACTOR : COPY_PAUSE_FACTOR_MAX,
    );
    const restMs = Math.min(PAUSE_MS_MAX, sliceMs * times);
    if (restMs < SLICE_MS) return;
    const waiting: (() => void)[] = (this.#waiting = []);
    this.#timer = this.clock.setTimer(restMs, () => {
      this.#waiting = undefined;
      this.#sliceFromMs = this.#workedMs = this.clock.monotonicMs();
      for (const work of waiting) work();
    });
  }

  /** Returns the client request rate since the last sample, as a multiple of `TRANSFER_BUSY_CALLS_PER_SECOND`. */
  #busy(nowMs: number): number {
    const { atMs, calls } = this.#counted;
    // Reuse the last result if it is recent. Requests arrive in batches, so a very short interval could make a busy
    // node look idle.
    if (nowMs - atMs < SLICE_MS) return this.#wasBusy;
    this.#counted = { atMs: nowMs, calls: this.calls() };
    const perSecond = ((this.#counted.calls - calls) * 1_000) / (nowMs - atMs);
    return (this.#wasBusy = perSecond / TRANSFER_BUSY_CALLS_PER_SECOND);
  }
}
