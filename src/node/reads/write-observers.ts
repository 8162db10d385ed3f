/**
 * Tells a client that its write is committed while the write's idempotency record is still being completed. The client
 * can then send its next update one round earlier. The write itself is acknowledged only by its own reply.
 */
import type { Reply } from '../../core/requests/request.js';
import { RESERVATION_MS } from '../../core/requests/reservation.js';
import type { Clock } from '../../ports/clock.js';
import type { PendingRequest } from '../requests/pending-request.js';

export class WriteObservers {
  readonly #waiting = new Map<string, (reply?: Reply) => void>();

  constructor(private readonly clock: Clock) {}

  /** Answers `pending` with the reply of the write that has the same key and ID. Calls `read` if none succeeds. */
  add(pending: PendingRequest, read: () => void): void {
    const id = idOf(pending);
    if (this.#waiting.has(id)) return read();
    const end = (reply?: Reply): void => {
      timer.cancel();
      this.#waiting.delete(id);
      if (reply?.kind === 'mutated') pending.answer(reply);
      else read();
    };
    const timer = this.clock.setTimer(Math.min(RESERVATION_MS, pending.request.timeoutMs / 2), () => end());
    this.#waiting.set(id, end);
  }

  notify(write: PendingRequest, reply: Reply): void {
    if (this.#waiting.size > 0) this.#waiting.get(idOf(write))?.(reply);
  }

  clear(): void {
    for (const end of this.#waiting.values()) end();
  }
}

function idOf({ key, request }: PendingRequest): string {
  return JSON.stringify([key, request.reservation!.client]);
}
