/**
 * Reads and writes the messages of a long-lived server call directly on its HTTP/2 stream. grpc-js still handles
 * headers, status, deadline and cancellation. Its per-message work (two copies, a promise, a pause and a wrapper
 * stream) would cost as much as HTTP/2 itself. If the stream is not accessible, the public API is used.
 */
import type { ServerHttp2Stream } from 'node:http2';
import { Duplex } from 'node:stream';
import { Metadata } from '@grpc/grpc-js';
import type { CallMessageEvents, CallMessageIo, DuplexFrameStream } from './frame-stream.js';
import { MESSAGE_BYTES_MAX } from './grpc-options.js';
import { MessageReader, writeMessage } from './message-framing.js';
import { GrpcJsMessageIo } from './grpc-js-message-io.js';

/** Call this synchronously in the call handler, before grpc-js reads any data. */
export function createCallMessageIo(call: DuplexFrameStream, events: CallMessageEvents): CallMessageIo {
  const stream = underlyingHttp2Stream(call);
  return stream === undefined ? new GrpcJsMessageIo(call, events) : new Http2MessageIo(call, stream, events);
}

class Http2MessageIo implements CallMessageIo {
  readonly #call: DuplexFrameStream;
  readonly #stream: ServerHttp2Stream;
  /** Events that arrived while reading was paused. */
  readonly #bufferedEvents: (() => void)[] = [];
  #isPaused = false;
  #isDiscarding = false;

  constructor(call: DuplexFrameStream, stream: ServerHttp2Stream, events: CallMessageEvents) {
    this.#call = call;
    this.#stream = stream;
    const received = (message: Buffer): void => {
      if (this.#isPaused || this.#bufferedEvents.length > 0) this.#bufferedEvents.push(() => events.received(message));
      else events.received(message);
    };
    const messages = new MessageReader(MESSAGE_BYTES_MAX, received, () => events.progressed());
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
      this.#bufferedEvents.push(() => events.ended());
      this.#resume();
    });
    this.#stream.resume();
  }

  write(message: Buffer, taken: () => void): void {
    const stream = this.#stream;
    if (stream.closed || !stream.writable) return;
    if (!stream.headersSent) this.#call.sendMetadata(new Metadata());
    writeMessage(stream, message, taken);
  }

  pause(isPaused: boolean): void {
    if (isPaused === this.#isPaused || this.#isDiscarding) return;
    this.#isPaused = isPaused;
    if (isPaused) this.#stream.pause();
    else process.nextTick(this.#resume);
  }

  discard(): void {
    this.pause(false);
    this.#isDiscarding = true;
    this.#bufferedEvents.length = 0;
  }

  readonly #resume = (): void => {
    while (!this.#isPaused && this.#bufferedEvents.length > 0) this.#bufferedEvents.shift()!();
    if (!this.#isPaused) this.#stream.resume();
  };
}

/** Returns the call's HTTP/2 stream from a private field of grpc-js, or undefined if it is not as expected. */
function underlyingHttp2Stream(call: DuplexFrameStream): ServerHttp2Stream | undefined {
  const stream = (call as { readonly call?: { readonly stream?: unknown } }).call?.stream;
  // The one `data` listener is the message decoder of grpc-js, which Http2MessageIo replaces.
  const isExpected = stream instanceof Duplex && 'respond' in stream && stream.listenerCount('data') === 1;
  return isExpected ? (stream as ServerHttp2Stream) : undefined;
}
