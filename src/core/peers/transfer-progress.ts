/**
 * Tracks progress on a peer link, to distinguish requests that are delayed by a slow link from requests that the peer
 * is not answering.
 */
import { TOTAL_TIMEOUT_MS } from '../defaults.js';

/** A reply that takes this long indicates a queue. Requests sent within this time of each other may share the queue. */
const QUEUEING_THRESHOLD_MS = 1_000;

export class TransferProgress {
  #lastProgressAtMs = -Infinity;
  /**
   * Recent late replies. Both `sentMs` and `repliedMs` increase along the list, so the first entry belongs to the
   * oldest request.
   */
  readonly #lateReplies: { readonly sentMs: number; readonly repliedMs: number }[] = [];

  /** Records that part of a slow frame arrived at either end of the link. */
  moved(nowMs: number): void {
    this.#lastProgressAtMs = nowMs;
  }

  /** Records a reply to a request that was sent at `sentMs`. */
  replied(sentMs: number, nowMs: number): void {
    if (nowMs - sentMs < QUEUEING_THRESHOLD_MS) return;
    this.#expire(nowMs);
    while ((this.#lateReplies.at(-1)?.sentMs ?? -Infinity) >= sentMs) this.#lateReplies.pop();
    this.#lateReplies.push({ sentMs, repliedMs: nowMs });
  }

  /**
   * Returns how much longer to wait for a request that was sent at `sentMs`, or 0. Its timeout restarts when a slow
   * frame moves, and when a request ahead of it in the queue is answered.
   */
  extensionMs(sentMs: number, nowMs: number): number {
    const repliedMs =
      this.#lateReplies.findLast((late) => late.sentMs <= sentMs + QUEUEING_THRESHOLD_MS)?.repliedMs ?? -Infinity;
    return Math.max(0, Math.ceil(Math.max(this.#lastProgressAtMs, repliedMs) + TOTAL_TIMEOUT_MS - nowMs));
  }

  #expire(nowMs: number): void {
    while (nowMs - (this.#lateReplies[0]?.repliedMs ?? nowMs) > TOTAL_TIMEOUT_MS) this.#lateReplies.shift();
  }
}
