/**
 * gRPC as a caller speaks it, on Node's own HTTP/2: long-lived streams need none of what grpc-js does for each message of
 * a call, which costs more than the HTTP/2 below it. On the wire it is the same ("gRPC over HTTP2", its specification).
 */
import {
  connect,
  constants,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { status } from '@grpc/grpc-js';
import { setRealImmediate } from '../system/real-timers.js';
import { CodecError } from '../wire/codec-error.js';
import { WIRE_VERSION_HEADER } from './frame-stream.js';
import { FLOW_CONTROL_WINDOW_BYTES, KEEPALIVE_TIME_MS, MESSAGE_BYTES_MAX } from './grpc-options.js';
import { MessageReader, withLength } from './messages.js';
import type { Dialled } from './tls.js';

/** How a call ended: what is read here of a ServiceError of grpc-js. */
class CallEnd extends Error {
  constructor(
    readonly code: number,
    readonly details: string,
  ) {
    super(details);
  }
}

interface DialledStreamEvents {
  /** A CodecError that it throws ends the stream. */
  readonly received: (message: Buffer) => void;
  /** Called once, with a {@link CallEnd} or what `received` threw. */
  readonly ended: (why: unknown) => void;
}

/** One connection to a server. */
export class DialledSession {
  readonly #session: ClientHttp2Session;
  readonly #authority: string;
  readonly #authorization: OutgoingHttpHeaders;
  /** The server has spoken: with TLS, it took what was shown to it. */
  #isUp = false;
  #isPinged = false;

  constructor(address: string, { secure, authority, authorization }: Dialled) {
    this.#authority = authority ?? address;
    this.#authorization = authorization === undefined ? {} : { authorization };
    this.#session = connect(`${secure === undefined ? 'http' : 'https'}://${address}`, {
      ...secure,
      settings: { enablePush: false, initialWindowSize: FLOW_CONTROL_WINDOW_BYTES },
      // Nodes and clients bound what they have under way themselves.
      maxSessionMemory: Number.MAX_SAFE_INTEGER,
    });
    const keepalive = setInterval(() => this.#ping(), KEEPALIVE_TIME_MS).unref();
    this.#session.once('remoteSettings', () => {
      this.#isUp = true;
      this.#session.setLocalWindowSize(FLOW_CONTROL_WINDOW_BYTES);
    });
    // The session's streams hear of it as well.
    this.#session.on('error', () => undefined);
    this.#session.once('close', () => clearInterval(keepalive));
  }

  /** False once the connection has ended or the server has sent GOAWAY. */
  get acceptsStreams(): boolean {
    return !this.#session.closed && !this.#session.destroyed;
  }

  open(path: string, wireVersion: number, events: DialledStreamEvents): DialledStream {
    const stream = this.#session.request({
      [constants.HTTP2_HEADER_METHOD]: constants.HTTP2_METHOD_POST,
      [constants.HTTP2_HEADER_PATH]: path,
      [constants.HTTP2_HEADER_AUTHORITY]: this.#authority,
      [constants.HTTP2_HEADER_CONTENT_TYPE]: 'application/grpc',
      [constants.HTTP2_HEADER_TE]: 'trailers',
      [WIRE_VERSION_HEADER]: String(wireVersion),
      ...this.#authorization,
    });
    return new DialledStream(stream, events, (reason) => {
      const what = this.#isUp ? 'Connection dropped' : 'No connection established';
      return new CallEnd(status.UNAVAILABLE, `${what}: ${reason}`);
    });
  }

  /** Ends it and what is on it: not at once, since Node's memory is corrupted where it still reads what has come (nodejs/node#65093). */
  close(): void {
    setRealImmediate(() => this.#session.destroy());
  }

  /** Nothing else notices a machine that is gone. */
  #ping(): void {
    // A session that was ended says so only later.
    if (this.#session.destroyed) return;
    if (this.#isPinged) this.#session.destroy(new Error('a ping was not answered'));
    else if (this.#isUp) this.#isPinged = this.#session.ping(() => (this.#isPinged = false));
  }
}

/** One call, with messages both ways. Whoever is told that it has ended closes the session. */
class DialledStream {
  readonly #stream: ClientHttp2Stream;
  readonly #events: DialledStreamEvents;
  #hasEnded = false;

  /** `lost`: how a call ends of which the server has not said it. */
  constructor(stream: ClientHttp2Stream, events: DialledStreamEvents, lost: (reason: string) => CallEnd) {
    this.#stream = stream;
    this.#events = events;
    const messages = new MessageReader(MESSAGE_BYTES_MAX, events.received);
    stream.on('data', (chunk: Buffer) => {
      try {
        messages.take(chunk);
      } catch (error) {
        if (!(error instanceof CodecError)) throw error;
        this.#end(error);
      }
    });
    // The status is in the trailers, or in the headers where there is nothing else to say.
    for (const event of ['response', 'trailers'])
      stream.on(event, (headers: IncomingHttpHeaders) => {
        const end = endIn(headers);
        if (end !== undefined) this.#end(end);
      });
    stream.on('error', ({ message, cause }: Error) =>
      this.#end(lost(cause instanceof Error ? cause.message : message)),
    );
    stream.on('close', () => this.#end(lost('the other side closed it')));
  }

  /** `taken` is called when the stream has sent this. */
  write(message: Buffer, taken: () => void): void {
    this.#stream.write(withLength(message), taken);
  }

  /** Sends the only request of a server-streaming call. */
  writeLast(message: Buffer): void {
    this.#stream.end(withLength(message));
  }

  /** Cancels this call and leaves the session open. Deferred for the same reason as {@link DialledSession.close}. */
  cancel(): void {
    setRealImmediate(() => this.#stream.close(constants.NGHTTP2_CANCEL));
  }

  #end(why: unknown): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#events.ended(why);
  }
}

function endIn({
  'grpc-status': code,
  'grpc-message': details,
  ':status': http,
}: IncomingHttpHeaders): CallEnd | undefined {
  if (code !== undefined) return new CallEnd(Number(code), decoded(String(details ?? 'the server ended it')));
  if (http === undefined || Number(http) === constants.HTTP_STATUS_OK) return undefined;
  return new CallEnd(status.UNAVAILABLE, `no gRPC server answers there, but one of HTTP, with status ${String(http)}`);
}

function decoded(details: string): string {
  try {
    return decodeURIComponent(details);
  } catch {
    return details;
  }
}
