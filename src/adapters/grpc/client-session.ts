/**
 * A minimal gRPC client on node:http2 for long-lived streams, following the "gRPC over HTTP2" specification. It avoids
 * the per-message overhead of grpc-js, which costs more than HTTP/2 itself.
 */
import {
  connect,
  constants,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
} from 'node:http2';
import { status } from '@grpc/grpc-js';
import { isError } from '../../core/errors.js';
import { sharedLookup } from '../system/host-lookup.js';
import { setRealImmediate, setRealTimer } from '../system/real-timers.js';
import type { Timer } from '../../ports/clock.js';
import { CodecError } from '../wire/codec-error.js';
import { WIRE_VERSION_HEADER } from './frame-stream.js';
import { CLIENT_KEEPALIVE, FLOW_CONTROL_WINDOW_BYTES, MESSAGE_BYTES_MAX } from './grpc-options.js';
import { keepAlive } from './keepalive.js';
import { MessageReader, withGrpcHeader, writeMessage } from './message-framing.js';
import type { DialSettings } from './tls.js';

/** GOAWAY is reported no sooner than this after connecting, or a proxy that always sends it would cause a busy loop. */
const LIFETIME_MIN_MS = 250;
/** During a slow download, the answers to pings are queued behind the data. */
const UNANSWERED_PINGS_MAX = 1_000;
/** How long a closed session may take to send its last bytes. */
const LINGER_MS = 1_000;

/** A call's final status, with the same `code` and `details` fields as a grpc-js ServiceError. */
export class GrpcStatusError extends Error {
  constructor(
    readonly code: status,
    readonly details: string,
    readonly trailers: IncomingHttpHeaders = {},
  ) {
    super(details);
  }
}

export interface GrpcClientStreamEvents {
  /** Handles one message. Throwing a CodecError ends the stream. */
  readonly received: (message: Buffer) => void;
  /** Called repeatedly while the bytes of a slow message arrive. */
  readonly progressed?: () => void;
  /** Called once when the stream ends, with its final gRPC status or the error that the `received` handler threw. */
  readonly ended: (why: unknown) => void;
}

/** One HTTP/2 connection to a gRPC server. */
export class GrpcClientSession {
  readonly #session: ClientHttp2Session;
  readonly #authority: string;
  readonly #authorization: DialSettings['authorization'];
  /** Set when the server's settings arrive. With TLS this means that it accepted the client certificate. */
  #isUp = false;
  readonly #drainListeners = new Set<() => void>();
  /** Destroys the socket. Aborted once the socket is closed for any reason. */
  readonly #socketAbort = new AbortController();

  constructor(address: string, { secure, authority, authorization }: DialSettings) {
    this.#authority = authority ?? address;
    this.#authorization = authorization;
    const socketOptions = { signal: this.#socketAbort.signal };
    this.#session = connect(`${secure === undefined ? 'http' : 'https'}://${address}`, {
      ...secure,
      lookup: sharedLookup,
      ...socketOptions,
      settings: { enablePush: false, initialWindowSize: FLOW_CONTROL_WINDOW_BYTES },
      // Disable HTTP/2's session memory limit, because nodes and clients enforce their own limits on data in flight.
      maxSessionMemory: Number.MAX_SAFE_INTEGER,
      maxOutstandingPings: UNANSWERED_PINGS_MAX,
    });
    let upMs = performance.now();
    let drainTimer: Timer | undefined;
    this.#session.once('remoteSettings', () => {
      upMs = performance.now();
      this.#isUp = true;
      this.#session.setLocalWindowSize(FLOW_CONTROL_WINDOW_BYTES);
      keepAlive(this.#session, CLIENT_KEEPALIVE);
    });
    // After a GOAWAY with an error code, Node destroys the session, which cancels the timer.
    this.#session.once('goaway', () => {
      drainTimer = setRealTimer(Math.max(0, upMs + LIFETIME_MIN_MS - performance.now()), () => this.#drain());
    });
    // Session errors are handled on the individual streams.
    this.#session.on('error', () => undefined);
    this.#session.once('close', () => {
      drainTimer?.cancel();
      this.#socketAbort.abort();
    });
  }

  get isUp(): boolean {
    return this.#isUp;
  }

  /** False once the connection has ended or the server has sent GOAWAY. */
  get acceptsStreams(): boolean {
    return !this.#session.closed && !this.#session.destroyed;
  }

  /**
   * Calls `listener` when the server asks with GOAWAY that the open streams move to another connection. They keep
   * working until they are closed. Returns a function that removes the listener.
   */
  onDrain(listener: () => void): () => void {
    this.#drainListeners.add(listener);
    return () => void this.#drainListeners.delete(listener);
  }

  /** Sets whether the connection keeps the process alive, which it does by default. */
  setReferenced(isReferenced: boolean): void {
    if (isReferenced) this.#session.ref();
    else this.#session.unref();
  }

  open(
    path: string,
    wireVersion: number,
    events: GrpcClientStreamEvents,
    headers?: Readonly<Record<string, string>>,
  ): GrpcClientStream {
    const authorization = this.#authorization?.();
    const stream = this.#session.request({
      // Deno has no constants.HTTP2_METHOD_POST.
      [constants.HTTP2_HEADER_METHOD]: 'POST',
      [constants.HTTP2_HEADER_PATH]: path,
      [constants.HTTP2_HEADER_AUTHORITY]: this.#authority,
      [constants.HTTP2_HEADER_CONTENT_TYPE]: 'application/grpc',
      [constants.HTTP2_HEADER_TE]: 'trailers',
      [WIRE_VERSION_HEADER]: String(wireVersion),
      ...(authorization === undefined ? {} : { authorization }),
      ...headers,
    });
    return new GrpcClientStream(stream, events, (reason) => {
      const what = this.#isUp ? 'Connection dropped' : 'No connection established';
      return new GrpcStatusError(status.UNAVAILABLE, `${what}: ${reason}`);
    });
  }

  /**
   * Closes the session and its streams. Deferred because destroying it during a read corrupts memory
   * (nodejs/node#65093).
   */
  close(): void {
    setRealImmediate(() => {
      this.#session.destroy();
      // Node first lets the socket connect and send its data, which takes minutes if the other machine is gone.
      if (!this.#isUp || this.#socketAbort.signal.aborted) return this.#socketAbort.abort();
      const timer = setRealTimer(LINGER_MS, () => this.#socketAbort.abort());
      this.#session.once('close', () => timer.cancel());
    });
  }

  #drain(): void {
    if (!this.#session.destroyed) for (const listener of this.#drainListeners) listener();
  }
}

/** One bidirectional streaming call. The `ended` handler is responsible for closing the session. */
class GrpcClientStream {
  readonly #stream: ClientHttp2Stream;
  readonly #events: GrpcClientStreamEvents;
  #hasEnded = false;

  /** `lost` creates the status for a call that ends without one from the server. */
  constructor(stream: ClientHttp2Stream, events: GrpcClientStreamEvents, lost: (reason: string) => GrpcStatusError) {
    this.#stream = stream;
    this.#events = events;
    const messages = new MessageReader(MESSAGE_BYTES_MAX, events);
    stream.on('data', (chunk: Buffer) => {
      try {
        messages.take(chunk);
      } catch (error) {
        if (!(error instanceof CodecError)) throw error;
        this.#end(error);
      }
    });
    // The status is in the trailers, or in the headers of a trailers-only response.
    for (const event of ['response', 'trailers'])
      stream.on(event, (headers: IncomingHttpHeaders) => {
        const end = statusFromHeaders(headers);
        // Node can emit the trailers before the last data.
        if (end?.code === status.OK && stream.readableLength > 0) stream.once('end', () => this.#end(end));
        else if (end !== undefined) this.#end(end);
      });
    stream.on('error', ({ message, cause }: Error) => this.#end(lost(isError(cause) ? cause.message : message)));
    stream.on('close', () => this.#end(lost('the other side closed it')));
  }

  /** Calls `taken` after the stream has sent the message. */
  write(message: Buffer, taken: () => void): void {
    writeMessage(this.#stream, 'request', message, taken);
  }

  /** Sends the only request of a server-streaming call. */
  writeLast(message: Buffer): void {
    this.#stream.end(withGrpcHeader(message));
  }

  /**
   * Cancels this call and leaves the HTTP/2 session open. Deferred because closing a stream during a read can corrupt
   * memory (nodejs/node#65093).
   */
  cancel(): void {
    setRealImmediate(() => this.#stream.close(constants.NGHTTP2_CANCEL));
  }

  #end(why: unknown): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#events.ended(why);
  }
}

const STATUS_BY_CODE = new Map<number, status>(
  Object.values(status)
    .filter((code) => typeof code !== 'string')
    .map((code) => [code, code]),
);

function statusFromHeaders(headers: IncomingHttpHeaders): GrpcStatusError | undefined {
  const { 'grpc-status': code, 'grpc-message': details, ':status': http } = headers;
  if (code !== undefined)
    return new GrpcStatusError(
      STATUS_BY_CODE.get(Number(code)) ?? status.UNKNOWN,
      decodeStatusMessage(String(details ?? 'the server ended the stream')),
      headers,
    );
  if (http === undefined || Number(http) === constants.HTTP_STATUS_OK) return undefined;
  return new GrpcStatusError(status.UNAVAILABLE, `expected a gRPC response, but received HTTP status ${String(http)}`);
}

function decodeStatusMessage(details: string): string {
  try {
    return decodeURIComponent(details);
  } catch {
    return details;
  }
}
