/** The server's end of a bidirectional gRPC stream that carries frames (batches of messages). */
import { FulcrumError } from '../../core/errors.js';
import type { UploadBudget } from '../../core/limits/upload-budget.js';
import { createCallMessageIo } from './call-message-io.js';
import type { RateLimitedLog } from './rate-limited-log.js';
import { CodecError } from '../wire/codec-error.js';
import { FrameSender, type CallMessageEvents, type CallMessageIo, type DuplexFrameStream } from './frame-stream.js';
import { failure, refusal, frameRefusal, type CallStatus } from './grpc-errors.js';
import type { FairScheduler } from './fair-scheduler.js';

export interface ServerStreamEvents {
  /**
   * Handles a frame that arrived at `sinceMs` (monotonic clock). Throwing closes the stream with the error as the
   * reason.
   */
  received(frame: Buffer, sinceMs: number): void;
  /** Called repeatedly while a slow frame arrives. The sender cannot see that progress unless the server reports it. */
  progressed(): void;
  /** Called when a backed-up stream has drained. */
  drained(): void;
  /** Called once when the stream closes. */
  closed(reason: string): void;
}

/**
 * Small frames are read ahead of their turn. Otherwise a busy node would take one frame per event loop iteration, and
 * the rest would wait in the socket, where nobody measures the delay.
 */
const SCHEDULED_BYTES_MAX = 64 * 1024;
const FRAME_OVERHEAD_BYTES = 128;

/** Runs work immediately. Peer traffic bypasses fair scheduling because client requests depend on it. */
const IMMEDIATE_SCHEDULER: Pick<FairScheduler, 'run'> = {
  run: (_, work) => {
    work(0);
    return true;
  },
};

export class ServerStream {
  /** The caller's host:port. */
  readonly remote: string;
  readonly #call: DuplexFrameStream;
  readonly #messages: CallMessageIo;
  readonly #stream: FrameSender;
  readonly #events: ServerStreamEvents;
  readonly #log: RateLimitedLog;
  readonly #scheduler: Pick<FairScheduler, 'run'>;
  /** The size of the frames that wait in the scheduler. */
  #scheduledBytes = 0;
  #isPaused = false;
  #isClosed = false;

  constructor(
    call: DuplexFrameStream,
    log: RateLimitedLog,
    events: ServerStreamEvents,
    turns = IMMEDIATE_SCHEDULER,
    uploads?: Pick<UploadBudget, 'open'>,
  ) {
    this.remote = call.getPeer();
    this.#call = call;
    this.#log = log;
    this.#events = events;
    this.#scheduler = turns;
    const messageEvents: CallMessageEvents = {
      received: (frame) => this.#schedule((sinceMs) => this.#onFrame(frame, sinceMs), frame.length),
      progressed: () => {
        if (!this.#isClosed && !this.isBackedUp) events.progressed();
      },
      broken: (why) => (why instanceof FulcrumError ? this.refuse(failure(why)) : this.#closeWithError(why)),
      ended: () =>
        this.#schedule(() => {
          this.#markClosed('the caller ended the stream');
          call.end();
        }),
    };
    this.#messages = createCallMessageIo(call, messageEvents, uploads);
    this.#stream = new FrameSender(this.#messages, () => {
      if (!this.#isClosed) this.#events.drained();
    });
    call.on('cancelled', () => {
      this.#markClosed('the connection is gone');
    });
    call.on('error', (error: Error) => {
      this.#markClosed(error.message);
    });
  }

  get isBackedUp(): boolean {
    return this.#stream.isBackedUp;
  }

  get queuedBytes(): number {
    return this.#stream.queuedBytes;
  }

  /** Sends a frame, or does nothing if the stream is closed. */
  send(frame: Buffer): void {
    if (!this.#isClosed) this.#stream.send(frame);
  }

  /** Sets the size limit of the following frames. */
  limitFrames(bytesMax: number): void {
    this.#messages.limitMessages?.(bytesMax);
  }

  /** Lets a trusted caller send more per round trip and per event loop iteration than HTTP/2's default window. */
  widenWindow(): void {
    if (!this.#isClosed) this.#messages.widenWindow?.();
  }

  pauseReading(): void {
    this.#isPaused = true;
    this.#updateReadPause();
  }

  resumeReading(): void {
    this.#isPaused = false;
    this.#updateReadPause();
  }

  /** Closes this stream because the other stream of the same connection has closed. */
  end(reason: string): void {
    this.refuse(refusal('UNAVAILABLE', reason));
  }

  /** Closes the stream with a status that says why. */
  refuse(why: CallStatus): void {
    if (this.#isClosed) return;
    this.#markClosed(why.details);
    this.#call.emit('error', why);
  }

  /** Closes the stream with UNAVAILABLE so that the client fails over to another node. */
  shutDown(): void {
    this.refuse(refusal('UNAVAILABLE', 'This node is stopping.'));
  }

  #schedule(work: (sinceMs: number) => void, bytes = 0): void {
    if (this.#isClosed) return;
    this.#scheduledBytes += bytes + FRAME_OVERHEAD_BYTES;
    const isDone = this.#scheduler.run(this.remote, (sinceMs) => {
      this.#scheduledBytes -= bytes + FRAME_OVERHEAD_BYTES;
      work(sinceMs);
      this.#updateReadPause();
    });
    if (!isDone) this.#updateReadPause();
  }

  /** Pauses reading while too much waits in the scheduler, so further frames queue at the sender. */
  #updateReadPause(): void {
    this.#messages.pause(this.#isPaused || this.#scheduledBytes > SCHEDULED_BYTES_MAX);
  }

  #onFrame(frame: Buffer, sinceMs: number): void {
    if (this.#isClosed) return;
    try {
      this.#events.received(frame, sinceMs);
    } catch (error) {
      this.#closeWithError(error);
    }
  }

  #closeWithError(error: unknown): void {
    if (error instanceof CodecError)
      this.#log.warn(this.remote, { reason: error.message }, 'Closed a stream because of a malformed frame');
    else this.#log.error(this.remote, { error }, 'Closed a stream because a frame could not be handled');
    this.refuse(frameRefusal(error));
  }

  #markClosed(reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#events.closed(reason);
    this.#messages.discard();
  }
}
