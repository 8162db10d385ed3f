/**
 * The attempts that wait for room in one stream. A request cannot be taken back from the stream's own buffer, so a
 * write that ran out of time there would end unknown. Here it fails definitely.
 */
import { timeReserveMs } from '../../core/limits/time-reserve.js';
import { isPending, type CallAttempt } from '../call.js';

/** A node's flow control window. A stream uploads one in each round trip and event loop iteration. */
const WINDOW_BYTES = 64 * 1024;
/**
 * Property 2: a request enters a stream only if it would be answered in time with this many iterations per timeout.
 * Fewer would cost throughput, because frames shrink.
 */
const ITERATIONS_PER_TIMEOUT = 10;

export class SendQueue {
  /** The size of the keys and values that wait. */
  bytes = 0;
  #attempts: CallAttempt[] = [];

  get oldestSentMs(): number {
    return this.#attempts[0]?.sentMs ?? Infinity;
  }

  get attempts(): readonly CallAttempt[] {
    return this.#attempts;
  }

  add(attempt: CallAttempt): void {
    this.#attempts.push(attempt);
    this.bytes += attempt.call.payloadBytes;
  }

  /**
   * Moves the oldest attempts to `batch` while a stream with `queuedBytes` has room. Late ones go to `discarded`. So do
   * those that are no longer pending, whose call may have been reported as not applied, or have a new operation ID.
   */
  take(queuedBytes: number, nowMs: number, batch: CallAttempt[], discarded: CallAttempt[]): void {
    let count = 0;
    for (let bytes = queuedBytes; count < this.#attempts.length; count += 1) {
      const attempt = this.#attempts[count]!;
      const { call } = attempt;
      const iterations = (ITERATIONS_PER_TIMEOUT * (call.deadlineMs - nowMs)) / call.timeoutMs;
      if (bytes >= WINDOW_BYTES * (iterations > 2 ? iterations - 1 : 1)) break;
      this.bytes -= call.payloadBytes;
      if (isLate(attempt, nowMs) || !isPending(attempt) || call.phase !== 'inFlight') discarded.push(attempt);
      else {
        batch.push(attempt);
        bytes += call.payloadBytes;
      }
    }
    if (count > 0) this.#attempts = this.#attempts.slice(count);
  }

  clear(): CallAttempt[] {
    this.bytes = 0;
    return this.#attempts.splice(0);
  }
}

/**
 * Property 2: a write keeps three times its wait for the stream, two to be uploaded and one for the reply, up to the
 * reserve for a call that slow. Property 1: a pause of the application does not count against a call that never queued.
 */
function isLate({ call, beganMs, sentMs }: CallAttempt, nowMs: number): boolean {
  const waitedMs = nowMs - (call.wasQueued ? beganMs : sentMs);
  const needsReserve = call.mutates && call.unresolved === 0 && call.deadlineMaxMs === 0;
  const reserveMs = needsReserve ? Math.min(3 * waitedMs, timeReserveMs(call.timeoutMs, waitedMs)) : 0;
  return nowMs >= call.deadlineMs - reserveMs;
}
