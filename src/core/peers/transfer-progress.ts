/** Tells a request that a slow link delays from a request that the peer does not answer. */
import { TOTAL_TIMEOUT_MS } from '../defaults.js';

/** A reply that takes this long indicates a queue. Requests sent within this time of each other may share the queue. */
const QUEUED_MS = 1_000;

export class TransferProgress {
  #movedMs = -Infinity;
  /** Recent late replies, ascending in both times, so the first one answers the oldest request. */
  readonly #late: { readonly sentMs: number; readonly repliedMs: number }[] = [];

  /** Records that part of a slow frame arrived at either end of the link. */
  moved(nowMs: number): void {
    this.#movedMs = nowMs;
  }

  /** Records a reply to a request that was sent at `sentMs`. */
  replied(sentMs: number, nowMs: number): void {
    if (nowMs - sentMs < QUEUED_MS) return;
    this.#expire(nowMs);
    while ((this.#late.at(-1)?.sentMs ?? -Infinity) >= sentMs) this.#late.pop();
    this.#late.push({ sentMs, repliedMs: nowMs });
  }

  /**
   * Returns how much longer to wait for a request that was sent at `sentMs`, or 0. Its timeout restarts when a slow
   * frame moves, and when a request ahead of it in the queue is answered.
   */
  extensionMs(sentMs: number, nowMs: number): number {
    const repliedMs = this.#late.findLast((late) => late.sentMs <= sentMs + QUEUED_MS)?.repliedMs ?? -Infinity;
    return Math.max(0, Math.ceil(Math.max(this.#movedMs, repliedMs) + TOTAL_TIMEOUT_MS - nowMs));
  }

  #expire(nowMs: number): void {
    while (nowMs - (this.#late[0]?.repliedMs ?? nowMs) > TOTAL_TIMEOUT_MS) this.#late.shift();
  }
}
