/** The server's end of a bidirectional gRPC stream that carries frames (batches of messages). */
import { callMessages } from './call-messages.js';
import type { RateLimitedLog } from './rate-limited-log.js';
import { CodecError } from '../wire/codec-error.js';
import { FrameStream, type CallMessages, type FrameCall } from './frame-stream.js';
import { refusal, frameRefusal, type CallStatus } from './grpc-errors.js';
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
  readonly #call: FrameCall;
  readonly #messages: CallMessages;
  readonly #stream: FrameStream;
  readonly #events: ServerStreamEvents;
  readonly #log: RateLimitedLog;
  readonly #turns: Pick<FairScheduler, 'run'>;
  /** Number of frames and end-of-stream events waiting in the scheduler. */
  #waiting = 0;
  #isPaused = false;
  #isClosed = false;

  constructor(call: FrameCall, log: RateLimitedLog, events: ServerStreamEvents, turns = IMMEDIATE_SCHEDULER) {
    this.remote = call.getPeer();
    this.#call = call;
    this.#log = log;
    this.#events = events;
    this.#turns = turns;
    this.#messages = callMessages(call, {
      received: (frame) => this.#schedule((sinceMs) => this.#received(frame, sinceMs)),
      progressed: () => {
        if (!this.#isClosed && !this.isBackedUp) events.progressed();
      },
      broken: (why) => this.#failed(why),
      ended: () =>
        this.#schedule(() => {
          this.#closed('the caller ended the stream');
          call.end();
        }),
    });
    this.#stream = new FrameStream(this.#messages, () => {
      if (!this.#isClosed) this.#events.drained();
    });
    call.on('cancelled', () => {
      this.#closed('the connection is gone');
    });
    call.on('error', (error: Error) => {
      this.#closed(error.message);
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

  pauseReading(): void {
    this.#isPaused = true;
    this.#readOrNot();
  }

  resumeReading(): void {
    this.#isPaused = false;
    this.#readOrNot();
  }

  /** Closes this stream because the other stream of the same connection has closed. */
  end(reason: string): void {
    this.refuse(refusal('UNAVAILABLE', reason));
  }

  /** Closes the stream with a status that says why. */
  refuse(why: CallStatus): void {
    if (this.#isClosed) return;
    this.#closed(why.details);
    this.#call.emit('error', why);
  }

  /** Closes the stream with UNAVAILABLE so that the client fails over to another node. */
  shutDown(): void {
    this.refuse(refusal('UNAVAILABLE', 'This node is stopping.'));
  }

  #schedule(work: (sinceMs: number) => void): void {
    if (this.#isClosed) return;
    this.#waiting += 1;
    const isDone = this.#turns.run(this.remote, (sinceMs) => {
      this.#waiting -= 1;
      work(sinceMs);
      this.#readOrNot();
    });
    if (!isDone) this.#readOrNot();
  }

  /** Pauses reading while a frame waits in the scheduler, so further frames queue at the sender. */
  #readOrNot(): void {
    this.#messages.pause(this.#isPaused || this.#waiting > 0);
  }

  #received(frame: Buffer, sinceMs: number): void {
    if (this.#isClosed) return;
    try {
      this.#events.received(frame, sinceMs);
    } catch (error) {
      this.#failed(error);
    }
  }

  #failed(error: unknown): void {
    if (error instanceof CodecError)
      this.#log.warn(this.remote, { reason: error.message }, 'Closed a stream because of a malformed frame');
    else this.#log.error(this.remote, { error }, 'Closed a stream because a frame could not be handled');
    this.refuse(frameRefusal(error));
  }

  #closed(reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#events.closed(reason);
    this.#messages.discard();
  }
}
