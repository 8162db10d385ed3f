/** A read that is sent only to release a reservation or to observe a write. No result depends on its success. */
import type { Reply, Request } from '../../core/requests/request.js';
import type { Reservation } from '../../core/requests/reservation.js';
import { Call } from '../call.js';

export class ReservationCall extends Call {
  readonly mutates = false;
  readonly operation = 'get';
  readonly level = 'ONE';

  constructor(
    key: string,
    deadlineMs: number,
    private readonly reservation: Reservation,
    private readonly onReply?: (reply: Reply) => void,
  ) {
    super(key, deadlineMs, key.length, null, 'get ONE');
  }

  override get waitsAtPrimary(): boolean {
    return true;
  }

  request(timeoutMs: number): Request {
    const { key, level, reservation } = this;
    return { kind: 'get', key, level, allowStale: true, reservation, timeoutMs };
  }

  answer(reply: Reply): boolean {
    this.onReply?.(reply);
    return true;
  }

  fail(): void {
    // A reservation expires by itself, and an observed write has its own reply.
  }

  required(): number {
    return 1;
  }
}
