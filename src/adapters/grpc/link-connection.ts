/** One outgoing connection to a peer: the DNS look-up, the handshake on both streams, and the replies. */
import { hostOf } from '../../core/cluster-file/address.js';
import { CONNECT_TIMEOUT_MS } from '../../core/defaults.js';
import { messageOf, type FulcrumError } from '../../core/errors.js';
import { oldNodeProblem } from '../../core/wire-version.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { LinkReceiver } from '../../ports/peers.js';
import { requiredLookup } from '../system/host-lookup.js';
import { CodecError } from '../wire/codec-error.js';
import { encodeLinkHello, type LinkHello } from '../wire/link-frames.js';
import { decodeLinkReply, UPLOAD_PROGRESS } from '../wire/link-replies.js';
import { ClientStreams } from './client-streams.js';
import { LINK_PATH } from './frame-stream.js';
import type { Dialer } from './tls.js';

/** The identity that this node sends in every link handshake. */
export type LinkIdentity = Pick<LinkHello, 'cluster' | 'process' | 'epochs' | 'members' | 'log'>;

export interface LinkConnectionOptions {
  readonly peer: string;
  readonly address: string;
  readonly dialer: Dialer;
  readonly headers: () => Readonly<Record<string, string>>;
  /** The cluster secret for mutual authentication. Undefined if certificates are used. */
  readonly secret: Uint8Array | undefined;
  /** The highest wire version that this node supports. */
  readonly wireVersion: number;
  readonly identity: () => LinkIdentity;
  readonly receiver: LinkReceiver;
  readonly clock: Clock;
}

export interface LinkConnectionEvents {
  opened(connection: LinkConnection, hello: LinkHello): void;
  /** Called after `opened` if the peer or a proxy sends GOAWAY. */
  draining(connection: LinkConnection): void;
  /** Called once when the connection ends or cannot be opened, unless `close` ended it. */
  failed(connection: LinkConnection, reason: string, error?: FulcrumError): void;
  /** Reports a DNS problem or a timeout that an operator should know about. */
  connectProblem(problem: string): void;
}

export class LinkConnection {
  /** The peer's handshake. Undefined until the connection is open. */
  hello: LinkHello | undefined;
  readonly #options: LinkConnectionOptions;
  readonly #events: LinkConnectionEvents;
  #streams: ClientStreams | undefined;
  #timer: Timer | undefined;
  #hasHandshake = false;
  #isDraining = false;
  #isClosed = false;

  /** `link` numbers this process's connections to the peer. */
  constructor(options: LinkConnectionOptions, link: number, events: LinkConnectionEvents) {
    this.#options = options;
    this.#events = events;
    const host = hostOf(options.address);
    const lookup = requiredLookup(host);
    if (lookup === undefined) {
      this.#connect(link);
      return;
    }
    this.#timer = options.clock.setTimer(CONNECT_TIMEOUT_MS, () =>
      events.connectProblem(`the DNS look-up of ${host} is taking more than ${CONNECT_TIMEOUT_MS} ms`),
    );
    lookup.then(
      () => this.#connect(link),
      (error: unknown) => this.#giveUp(messageOf(error)),
    );
  }

  get address(): string {
    return this.#options.address;
  }

  get queuedBytes(): number {
    return this.#streams?.queuedBytes ?? 0;
  }

  send(frame: Buffer, bulk: boolean): void {
    this.#streams?.send(frame, bulk);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#streams?.close();
  }

  #connect(link: number): void {
    if (this.#isClosed) return;
    const { address, clock, identity, peer, dialer, headers, secret, wireVersion } = this.#options;
    this.#timer?.cancel();
    this.#streams = new ClientStreams({
      address,
      dialer,
      path: LINK_PATH,
      headers: headers(),
      secret,
      wireVersion,
      hello: (bulk) => encodeLinkHello({ ...identity(), to: peer, link, bulk }),
      received: (frame) => this.#onFrame(frame),
      progressed: () => this.#reportProgress(),
      draining: () => {
        this.#isDraining = true;
        if (this.hello !== undefined) this.#events.draining(this);
      },
      closed: (error) => {
        this.close();
        this.#events.failed(this, error.message, error);
      },
    });
    this.#timer = clock.setTimer(CONNECT_TIMEOUT_MS, () =>
      this.#giveUp(`the peer did not answer within ${CONNECT_TIMEOUT_MS} ms`),
    );
  }

  #giveUp(reason: string): void {
    if (this.#isClosed) return;
    this.close();
    this.#events.connectProblem(reason);
    this.#events.failed(this, reason);
  }

  #onFrame(bytes: Buffer): void {
    const frame = decodeLinkReply(bytes);
    if (frame.kind !== 'hello') {
      if (this.hello === undefined) throw new CodecError('the peer sent a reply before its handshake');
      if (frame.frame.kind === 'uniform' && frame.frame.to === UPLOAD_PROGRESS.to) return this.#reportProgress();
      return this.#options.receiver.answered(this.hello.process, frame.position, frame.frame);
    }
    this.#validateHandshake(frame.hello);
    if (this.hello !== undefined) return;
    // The connection has two streams and frames can use either, so wait for the peer's handshake on both.
    if (!this.#hasHandshake) return void (this.#hasHandshake = true);
    this.#timer?.cancel();
    this.hello = frame.hello;
    this.#events.opened(this, frame.hello);
    if (this.#isDraining && !this.#isClosed) this.#events.draining(this);
  }

  #reportProgress(): void {
    if (this.hello !== undefined) this.#options.receiver.progressed?.(this.hello.process);
  }

  #validateHandshake(hello: LinkHello): void {
    const { cluster } = this.#options.identity();
    if (hello.cluster !== cluster)
      throw new CodecError(`the peer belongs to cluster ${hello.cluster}, but this node belongs to ${cluster}`);
    const tooOld = oldNodeProblem(hello.process.node, hello.software?.wireVersion ?? 0);
    if (tooOld !== undefined) throw new CodecError(tooOld);
    if (hello.process.node !== this.#options.peer) {
      throw new CodecError(`node ${hello.process.node} answers at the address of ${this.#options.peer}`);
    }
  }
}
