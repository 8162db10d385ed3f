/** Detects a slow link, and lets bulk calls (scans, watch reads and batches) continue while data moves over it. */
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import { nextBatchSize } from '../../core/peers/batch-size.js';
import type { Reply } from '../../core/requests/request.js';
import { isPending, type CallAttempt, type AttemptChannel, type Call } from '../call.js';
import type { WaitDeadlines } from './wait-deadlines.js';

/** The minimum reply latency that counts as evidence of a slow network link. */
const SLOW_REPLY_THRESHOLD_MS = 250;
/** A slow reply for a value of this size counts as progress, because small frames arrive without progress reports. */
const PROGRESS_BYTES_MIN = 4 * 1024;
const BATCH_ITEMS_MIN = 4;

export class SlowTransfers {
  readonly #lastSlowReplyAtMs = new WeakMap<AttemptChannel, number>();
  /** The last progress of a slow transfer on any connection. */
  #lastProgressAtMs = -Infinity;

  constructor(
    private readonly attemptTimeoutMs: number,
    private readonly waits: WaitDeadlines,
  ) {}

  replied({ call, channel, sentMs }: CallAttempt, reply: Reply, nowMs: number): void {
    if (nowMs - sentMs < SLOW_REPLY_THRESHOLD_MS || reply.kind === 'error') return;
    const bytes = reply.kind === 'value' ? (reply.value?.length ?? 0) : call.payloadBytes;
    if (bytes >= PROGRESS_BYTES_MIN) this.#lastSlowReplyAtMs.set(channel, nowMs);
    this.#lastProgressAtMs = Math.max(this.#lastProgressAtMs, this.#channelProgressAtMs(channel));
  }

  /** Extends a page's deadline to one default timeout after the latest progress of a slow or rate-limited transfer. */
  extended(deadlineMs: number): number {
    return Math.max(this.waits.extended(deadlineMs), this.#lastProgressAtMs + TOTAL_TIMEOUT_MS);
  }

  /**
   * Extends the deadline of an extendable call whose connection makes progress. Returns whether the call should keep
   * waiting, because a retry or hedge would send the data again. The last default timeout is left for another node.
   */
  keepWaiting(call: Call, nowMs: number): boolean {
    if (nowMs + TOTAL_TIMEOUT_MS >= call.deadlineMaxMs) return false;
    let progressMs = -Infinity;
    for (let attempt = call.last; attempt !== null; attempt = attempt.previous)
      if (isPending(attempt)) progressMs = Math.max(progressMs, this.#channelProgressAtMs(attempt.channel));
    if (nowMs - progressMs >= this.attemptTimeoutMs) return false;
    call.deadlineMs = Math.max(call.deadlineMs, progressMs + TOTAL_TIMEOUT_MS);
    return nowMs < call.deadlineMs;
  }

  /** Returns the size of the batch that follows one of `size` items: `max`, unless the link is slow. */
  nextSize(size: number, startedMs: number, nowMs: number, max: number): number {
    if (this.#lastProgressAtMs < startedMs - TOTAL_TIMEOUT_MS) return max;
    return nextBatchSize(size, Math.max(1, nowMs - startedMs), { min: BATCH_ITEMS_MIN, max });
  }

  #channelProgressAtMs(channel: AttemptChannel): number {
    return Math.max(channel.progressMs, this.#lastSlowReplyAtMs.get(channel) ?? -Infinity);
  }
}
