/**
 * Reads and writes the messages of a long-lived server call directly on its HTTP/2 stream. grpc-js still handles
 * headers, status, deadline and cancellation. Its per-message work (two copies, a promise, a pause and a wrapper
 * stream) would cost as much as HTTP/2 itself. If the stream is not accessible, the public API is used.
 */
import type { ServerHttp2Stream } from 'node:http2';
import { Duplex } from 'node:stream';
import { Metadata } from '@grpc/grpc-js';
import { FulcrumError } from '../../core/errors.js';
import type { Upload, UploadBudget } from '../../core/limits/upload-budget.js';
import type { CallMessageEvents, CallMessageIo, DuplexFrameStream } from './frame-stream.js';
import { FLOW_CONTROL_WINDOW_BYTES, MESSAGE_BYTES_MAX } from './grpc-options.js';
import { MessageReader, writeMessage } from './message-framing.js';
import { GrpcJsMessageIo } from './grpc-js-message-io.js';

/** A buffer up to HTTP/2's default window needs no reservation, because a paused stream would buffer it anyway. */
const UNRESERVED_BYTES_MAX = 64 * 1024;

const widenedSessions = new WeakSet<object>();

/**
 * Call this synchronously in the call handler, before grpc-js reads any data. Large messages count against `uploads`,
 * if given.
 */
export function createCallMessageIo(
  call: DuplexFrameStream,
  events: CallMessageEvents,
  uploads?: Pick<UploadBudget, 'open'>,
): CallMessageIo {
  const stream = takeHttp2Stream(Reflect.get(call, 'call'));
  return stream === undefined ? new GrpcJsMessageIo(call, events) : new Http2MessageIo(call, stream, events, uploads);
}

class Http2MessageIo implements CallMessageIo {
  readonly #call: DuplexFrameStream;
  readonly #stream: ServerHttp2Stream;
  readonly #upload: Upload | undefined;
  /** Undefined once the input is being discarded. */
  #reader: MessageReader | undefined;
  /** Events that arrived while reading was paused. */
  readonly #bufferedEvents: (() => void)[] = [];
  #isPaused = false;
  /** Whether the reservation is for a message that has arrived. It lasts while the receiver keeps the stream paused. */
  #hasArrived = false;

  constructor(
    call: DuplexFrameStream,
    stream: ServerHttp2Stream,
    events: CallMessageEvents,
    uploads?: Pick<UploadBudget, 'open'>,
  ) {
    this.#call = call;
    this.#stream = stream;
    const fail = (error: unknown): void => {
      this.discard();
      events.broken(error);
    };
    this.#upload = uploads?.open(call.getPeer(), {
      granted: this.#resume,
      refused: (error) => fail(new FulcrumError(error)),
    });
    const received = (message: Buffer): void => {
      if (this.#reader === undefined) return;
      this.#hasArrived ||= message.length > UNRESERVED_BYTES_MAX;
      if (this.#isPaused || this.#bufferedEvents.length > 0) this.#bufferedEvents.push(() => events.received(message));
      else events.received(message);
    };
    const progressed = (): void => events.progressed();
    this.#reader = new MessageReader(MESSAGE_BYTES_MAX, { received, progressed }, uploads !== undefined);
    this.#stream.on('data', (chunk: Buffer) => {
      try {
        this.#reader?.take(chunk);
      } catch (error) {
        return fail(error);
      }
      this.#upload?.received(chunk.length);
      if (!this.#isPaused && !this.#reserve()) this.#stream.pause();
    });
    this.#stream.on('end', () => {
      this.#bufferedEvents.push(() => events.ended());
      this.#resume();
    });
    this.#stream.resume();
  }

  limitMessages(bytesMax: number): void {
    if (this.#reader !== undefined) this.#reader.maxBytes = bytesMax;
  }

  widenWindow(): void {
    const { session } = this.#stream;
    if (session === undefined || session.destroyed || widenedSessions.has(session)) return;
    widenedSessions.add(session);
    session.settings({ initialWindowSize: FLOW_CONTROL_WINDOW_BYTES });
    session.setLocalWindowSize(FLOW_CONTROL_WINDOW_BYTES);
  }

  write(message: Buffer, taken: () => void): void {
    const stream = this.#stream;
    if (stream.closed || !stream.writable) return;
    if (!stream.headersSent) this.#call.sendMetadata(new Metadata());
    writeMessage(stream, 'reply', message, taken);
  }

  pause(isPaused: boolean): void {
    if (isPaused === this.#isPaused || this.#reader === undefined) return;
    this.#isPaused = isPaused;
    if (isPaused) this.#stream.pause();
    else process.nextTick(this.#resume);
  }

  discard(): void {
    this.#reader = undefined;
    this.#bufferedEvents.length = 0;
    this.#upload?.release();
    this.#isPaused = false;
    process.nextTick(this.#resume);
  }

  readonly #resume = (): void => {
    while (!this.#isPaused && this.#bufferedEvents.length > 0) this.#bufferedEvents.shift()!();
    if (!this.#isPaused && this.#reserve()) this.#stream.resume();
  };

  /** Reserves the memory of the message that is arriving. Returns false if the stream must wait for it. */
  #reserve(): boolean {
    if (this.#hasArrived) this.#upload?.release();
    this.#hasArrived = false;
    const bytes = this.#reader?.bufferBytes ?? 0;
    return bytes <= UNRESERVED_BYTES_MAX || (this.#upload?.reserve(bytes, this.#reader?.incompleteBytes) ?? true);
  }
}

/**
 * Returns the HTTP/2 stream from a private field of a grpc-js call, without the message decoder of grpc-js. Returns
 * undefined if the field is not as expected.
 */
export function takeHttp2Stream(call: unknown): ServerHttp2Stream | undefined {
  const stream = (call as { readonly stream?: unknown } | undefined)?.stream;
  const isExpected = stream instanceof Duplex && 'respond' in stream && stream.listenerCount('data') === 1;
  return isExpected ? (stream.removeAllListeners('data') as ServerHttp2Stream) : undefined;
}
