/** What a node's replies and load reports show about the work that it is doing for this client. */
import type { LoadReport } from '../ports/kv.js';

interface SentAttempt {
  readonly id: number;
  readonly call: { readonly mutates: boolean; readonly flow: object | undefined; readonly waitsAtPrimary: boolean };
}

export class NodeActivity {
  /** Whether the node sends load reports. An external back end sends none. */
  reportsLoad = false;
  /** How long this client's requests wait in the node's queue. */
  queuedMs = 0;
  #readAtMs = -Infinity;
  #writeAtMs = -Infinity;
  #reportedAtMs = -Infinity;
  #reportedWritingAtMs = -Infinity;
  #lastReceivedId = 0;
  readonly #lastAnsweredIds = new Map<object | undefined, number>();

  answered({ id, call }: SentAttempt, nowMs: number): void {
    if (call.mutates) this.#writeAtMs = nowMs;
    else this.#readAtMs = nowMs;
    this.#lastAnsweredIds.set(call.flow, id);
  }

  /** Whether the node has served a later call of the same flow. If so, this one is not waiting for its turn. */
  wasOvertaken({ id, call }: SentAttempt): boolean {
    return !call.waitsAtPrimary && (this.#lastAnsweredIds.get(call.flow) ?? 0) > id;
  }

  reported({ queuedMs, isWriting }: LoadReport, lastReceivedId: number, nowMs: number): void {
    this.reportsLoad = true;
    this.queuedMs = queuedMs;
    this.#lastReceivedId = lastReceivedId;
    this.#reportedAtMs = nowMs;
    if (isWriting) this.#reportedWritingAtMs = nowMs;
  }

  /**
   * Returns when the node last showed that it completes calls like this one. Reads prove nothing about writes, which a
   * node with a stalled disk cannot complete. A report counts only if the node had the request by then, so that a link
   * with a long delay does not pass for a busy node.
   */
  lastAnsweredMs({ id, call }: SentAttempt): number {
    if (!call.mutates) return Math.max(this.#readAtMs, this.#writeAtMs);
    return id <= this.#lastReceivedId ? Math.max(this.#writeAtMs, this.#reportedWritingAtMs) : this.#writeAtMs;
  }

  /** Returns when the node last answered a write if the attempt is one, and otherwise a read. */
  lastReplyMs({ call }: SentAttempt): number {
    return call.mutates ? this.#writeAtMs : this.#readAtMs;
  }

  /** Whether the node has been working since `sinceMs`, in which case the attempt's delay is not its failure. */
  isWorkingOn(attempt: SentAttempt, sinceMs: number): boolean {
    const reportedMs = attempt.id <= this.#lastReceivedId ? this.#reportedAtMs : -Infinity;
    return Math.max(reportedMs, this.lastAnsweredMs(attempt)) > sinceMs;
  }
}
