/** A connection to one server with two streams of frames, one for small values and one for large ones. */
import { GrpcClientSession, type GrpcClientStreamEvents } from './client-session.js';
import { FrameSender } from './frame-stream.js';
import { fromGrpc } from './grpc-errors.js';
import { CallerProof } from './peer-auth.js';
import { PLAINTEXT_DIALER, type Dialer } from './tls.js';
import type { FulcrumError } from '../../core/errors.js';
import { WIRE_VERSION_MAX } from '../../core/wire-version.js';

interface DialOptions {
  /** The server's host:port. */
  readonly address: string;
  /** Defaults to plaintext. */
  readonly dialer?: Dialer | undefined;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The highest wire version to offer. Defaults to the highest supported. */
  readonly wireVersion?: number | undefined;
  /** The cluster secret, for a peer link without TLS. Both sides prove that they know it before sending any frame. */
  readonly secret?: Uint8Array | undefined;
  /** Builds the handshake frame that starts each stream. `bulk` is true for the stream that carries large values. */
  readonly hello: (bulk: boolean) => Buffer;
  /** Handles one frame. Throwing closes both streams, with the error as the reason. */
  readonly received: (frame: Buffer) => void;
  /** Called repeatedly while the bytes of a slow message arrive. */
  readonly progressed?: () => void;
  /** Called once if the server sends GOAWAY. The streams keep working, but should be replaced. */
  readonly draining?: () => void;
  /** Called once when the streams end, unless `close` ended them. */
  readonly closed: (reason: FulcrumError) => void;
}

export class ClientStreams {
  readonly #options: DialOptions;
  readonly #session: GrpcClientSession;
  readonly #smallValueStream: FrameSender;
  readonly #largeValueStream: FrameSender;
  #hasSent = false;
  #isClosed = false;

  constructor(options: DialOptions) {
    this.#options = options;
    const hellos = [options.hello(false), options.hello(true)] as const;
    this.#session = new GrpcClientSession(options.address, (options.dialer ?? PLAINTEXT_DIALER)(options.address));
    this.#session.onDrain(() => {
      if (!this.#isClosed) options.draining?.();
    });
    this.#smallValueStream = this.#open(hellos[0]);
    this.#largeValueStream = this.#open(hellos[1]);
  }

  /** Bytes queued on both streams and not yet sent. */
  get queuedBytes(): number {
    return this.#smallValueStream.queuedBytes + this.#largeValueStream.queuedBytes;
  }

  queuedBytesOf(bulk: boolean): number {
    return (bulk ? this.#largeValueStream : this.#smallValueStream).queuedBytes;
  }

  send(frame: Buffer, bulk: boolean, taken?: () => void): void {
    if (this.#isClosed) return;
    this.#hasSent = true;
    (bulk ? this.#largeValueStream : this.#smallValueStream).send(frame, taken);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#session.close();
  }

  #open(hello: Buffer): FrameSender {
    const { path, headers, secret, wireVersion = WIRE_VERSION_MAX } = this.#options;
    let proof = secret === undefined ? undefined : new CallerProof(secret);
    const events: GrpcClientStreamEvents = {
      received: (frame) => {
        if (this.#isClosed) return;
        if (proof === undefined) return this.#options.received(frame);
        frames.send(proof.answer(frame));
        frames.send(hello);
        proof = undefined;
      },
      progressed: () => {
        if (!this.#isClosed) this.#options.progressed?.();
      },
      ended: (why) => {
        this.#onStreamEnded(why);
      },
    };
    const frames = new FrameSender(this.#session.open(path, wireVersion, events, headers), ignoreDrain);
    frames.send(proof?.greeting() ?? hello);
    return frames;
  }

  #onStreamEnded(why: unknown): void {
    if (this.#isClosed) return;
    this.close();
    this.#options.closed(fromGrpc(why, this.#options.address, !this.#hasSent));
  }
}

/** No drain callback is needed, because senders poll `queuedBytes`. */
function ignoreDrain(): void {}
