/**
 * Batches the replies for one client stream into a frame per event loop iteration, with backpressure and load shedding.
 */
import type { Micros } from '../../core/register/ballot.js';
import { FRAME_BYTES_MAX, FRAME_OPERATIONS_MAX, UNREAD_REPLY_BYTES_MAX } from '../../core/defaults.js';
import type { Reply } from '../../core/requests/request.js';
import type { PipeReply } from '../../ports/pipe.js';
import { batchEndIndex, replyBytes } from '../wire/frame-splitting.js';
import { encodeReplies } from '../wire/pipe-frames.js';
import type { ServerStream } from './server-stream.js';
import type { FairScheduler } from './fair-scheduler.js';
import { definiteError, explain, type ErrorDetails } from '../../core/errors.js';
import { mayTakeMore } from '../../core/limits/fair-share.js';

/** Dependencies shared by all reply queues of a server. */
export interface ReplyQueueDeps {
  readonly turns: FairScheduler;
  /** The node's clock, sent to clients in every reply frame. */
  readonly now: () => Micros;
  readonly unread: UnreadReplies;
}

export class ReplyQueue {
  readonly call: ServerStream;
  readonly #deps: ReplyQueueDeps;
  readonly #onFlushed: () => void;
  #queuedReplies: PipeReply[] = [];
  #waitingBytes = 0;
  #isScheduled = false;

  constructor(call: ServerStream, deps: ReplyQueueDeps, onFlushed: () => void) {
    this.call = call;
    this.#deps = deps;
    this.#onFlushed = onFlushed;
  }

  /** Whether the client is reading replies too slowly for more of its requests to be executed. */
  get isBackedUp(): boolean {
    return this.call.isBackedUp || this.#waitingBytes > FRAME_BYTES_MAX * 2;
  }

  /**
   * Queues a reply. A read result over the memory budget is replaced by OVERLOADED, because reads are safe to retry.
   */
  add(id: number, given: Reply): void {
    const isRead =
      given.kind === 'value' || given.kind === 'keys' || given.kind === 'page' || given.kind === 'snapshot';
    const shouldDrop = isRead && !this.#deps.unread.hasCapacityFor(this.call.remote);
    const reply: Reply = shouldDrop ? { kind: 'error', error: REPLY_DROPPED } : given;
    this.#queuedReplies.push({ id, reply });
    this.#adjustQueuedBytes(replyBytes(reply));
  }

  /**
   * Schedules a flush: after the current socket read if `isImmediate`, otherwise at the end of the event loop
   * iteration.
   */
  flushLater(isImmediate: boolean): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#deps.turns[isImmediate ? 'afterReading' : 'atEnd'](this.call.remote, () => {
      this.#isScheduled = false;
      this.flush();
      this.#onFlushed();
    });
  }

  /** Sends queued replies until the stream backs up. */
  flush(): void {
    let from = 0;
    while (from < this.#queuedReplies.length && !this.call.isBackedUp) from = this.#sendFrom(from);
    if (from > 0) this.#queuedReplies = from === this.#queuedReplies.length ? [] : this.#queuedReplies.slice(from);
  }

  /** Discards queued replies and closes the stream. */
  close(reason: string): void {
    this.#queuedReplies = [];
    this.#adjustQueuedBytes(-this.#waitingBytes);
    this.call.end(reason);
  }

  #sendFrom(from: number): number {
    const isAll = this.#waitingBytes <= FRAME_BYTES_MAX && this.#queuedReplies.length <= FRAME_OPERATIONS_MAX;
    const to = isAll ? this.#queuedReplies.length : batchEndIndex(this.#queuedReplies, from, itemBytes);
    const part =
      from === 0 && to === this.#queuedReplies.length ? this.#queuedReplies : this.#queuedReplies.slice(from, to);
    this.#adjustQueuedBytes(-(isAll ? this.#waitingBytes : part.reduce((sum, item) => sum + itemBytes(item), 0)));
    this.call.send(encodeReplies(part, this.#deps.now()));
    return to;
  }

  #adjustQueuedBytes(bytes: number): void {
    this.#waitingBytes += bytes;
    this.#deps.unread.count(this.call.remote, bytes);
  }
}

function itemBytes({ reply }: PipeReply): number {
  return replyBytes(reply);
}

/** The error that replaces a read result if unread replies exceed the memory budget. */
export const REPLY_DROPPED: ErrorDetails = {
  ...definiteError(
    'OVERLOADED',
    explain(
      'This client has too many unread replies, so this one was dropped',
      'Nothing was changed',
      'Read the pending replies, then retry.',
    ),
    true,
  ),
  retryAfterMs: 100,
};

/** Tracks the bytes of unread replies, in total and per connection. */
export class UnreadReplies {
  #bytes = 0;
  readonly #bytesByConnection = new Map<string, { bytes: number }>();
  readonly #bytesMax: number;

  constructor(memoryScale = 1) {
    this.#bytesMax = UNREAD_REPLY_BYTES_MAX * memoryScale;
  }

  hasCapacityFor(connection: string): boolean {
    // Fast path: if even a connection that held all the bytes would be admitted, skip the lookup.
    if (mayTakeMore(this.#bytes, this.#bytes, this.#bytesMax)) return true;
    return mayTakeMore(this.#bytesByConnection.get(connection)?.bytes ?? 0, this.#bytes, this.#bytesMax);
  }

  /** Adds to a connection's unread bytes. Pass a negative number when replies are sent or discarded. */
  count(connection: string, bytes: number): void {
    this.#bytes += bytes;
    let held = this.#bytesByConnection.get(connection);
    if (held === undefined) this.#bytesByConnection.set(connection, (held = { bytes: 0 }));
    held.bytes += bytes;
    if (held.bytes <= 0) this.#bytesByConnection.delete(connection);
  }
}
