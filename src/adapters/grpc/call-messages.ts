/**
 * The messages of a long-lived call that grpc-js serves, taken from the HTTP/2 stream below it and put there. Headers,
 * status, deadline and cancellation stay with grpc-js; what it does for each message (two copies, a promise, a pause of the
 * stream, a second stream on top) costs as much as the HTTP/2 below.
 */
import type { ServerHttp2Stream } from 'node:http2';
import { Duplex } from 'node:stream';
import { Metadata } from '@grpc/grpc-js';
import type { FrameCall } from './frame-stream.js';
import { MESSAGE_BYTES_MAX } from './grpc-options.js';
import { MessageReader, withLength } from './messages.js';

interface CallMessageEvents {
  received(message: Buffer): void;
  /** What has come is no message. Nothing more is told. */
  broken(why: unknown): void;
  /** The caller sends no more. */
  ended(): void;
}

export class CallMessages {
  readonly #call: FrameCall;
  readonly #stream: ServerHttp2Stream;
  /** What had come with the message before, when that one paused the reading. */
  readonly #held: (() => void)[] = [];
  #isPaused = false;
  #isDiscarding = false;

  /** To be made in the turn in which the call is handed over: nothing has been read of it by then. */
  constructor(call: FrameCall, events: CallMessageEvents) {
    this.#call = call;
    this.#stream = streamBelow(call);
    const messages = new MessageReader(MESSAGE_BYTES_MAX, (message) => {
      if (this.#isPaused || this.#held.length > 0) this.#held.push(() => events.received(message));
      else events.received(message);
    });
    this.#stream.removeAllListeners('data');
    this.#stream.on('data', (chunk: Buffer) => {
      try {
        if (!this.#isDiscarding) messages.take(chunk);
      } catch (error) {
        this.discard();
        events.broken(error);
      }
    });
    this.#stream.on('end', () => {
      this.#held.push(() => events.ended());
      this.#goOn();
    });
    this.#stream.resume();
  }

  /** `taken` is called when the stream has sent this. */
  write(message: Buffer, taken: () => void): void {
    const stream = this.#stream;
    if (stream.closed || !stream.writable) return;
    if (!stream.headersSent) this.#call.sendMetadata(new Metadata());
    stream.write(withLength(message), taken);
  }

  /** What is not read waits at the other side. */
  pause(isPaused: boolean): void {
    if (isPaused === this.#isPaused || this.#isDiscarding) return;
    this.#isPaused = isPaused;
    if (isPaused) this.#stream.pause();
    else process.nextTick(this.#goOn);
  }

  /** What is still to come is read and thrown away, so that the connection goes on for other calls. */
  discard(): void {
    this.pause(false);
    this.#isDiscarding = true;
    this.#held.length = 0;
  }

  readonly #goOn = (): void => {
    while (!this.#isPaused && this.#held.length > 0) this.#held.shift()!();
    if (!this.#isPaused) this.#stream.resume();
  };
}

/** grpc-js does not offer it. A node's program is bundled with the release that it was tested with. */
function streamBelow(call: FrameCall): ServerHttp2Stream {
  const stream = (call as { readonly call?: { readonly stream?: unknown } }).call?.stream;
  if (stream instanceof Duplex) return stream as ServerHttp2Stream;
  throw new Error('this release of @grpc/grpc-js keeps the stream of a call elsewhere: install it with npm ci');
}
