/** This node's outgoing connection to one peer. It reconnects with backoff until the node stops. */
import { exponentialBackoffMs } from '../../core/backoff.js';
import { CONNECT_TIMEOUT_MS, RECONNECT_BACKOFF_MAX_MS, RECONNECT_BACKOFF_MIN_MS } from '../../core/defaults.js';
import type { ProcessId } from '../../core/register/ballot.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { LinkReceiver } from '../../ports/peers.js';
import type { Random } from '../../ports/random.js';
import type { FulcrumError } from '../../core/errors.js';
import { UNKNOWN_SOFTWARE_VERSION } from '../../core/wire-version.js';
import { CodecError } from '../wire/codec-error.js';
import { ClientStreams } from './client-streams.js';
import { LINK_PATH } from './frame-stream.js';
import { describeGrpcError } from './grpc-errors.js';
import { encodeLinkHello, type LinkHello } from '../wire/link-frames.js';
import { decodeLinkReply } from '../wire/link-replies.js';
import { PLAIN, type Dialer, tlsProblem } from './tls.js';

/** The identity that this node sends in every link handshake. */
export type LinkIdentity = Pick<LinkHello, 'cluster' | 'process' | 'epochs' | 'members' | 'log'>;

interface OutboundLinkOptions {
  readonly peer: string;
  readonly address: string;
  readonly dialling: Dialer;
  /** The cluster secret for mutual authentication. Undefined if certificates are used. */
  readonly secret: Uint8Array | undefined;
  /** The highest wire version that this node supports. */
  readonly wireVersion: number;
  readonly identity: () => LinkIdentity;
  readonly receiver: LinkReceiver;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

type Phase =
  | { readonly name: 'waiting'; readonly timer: Timer }
  | { readonly name: 'dialling'; readonly streams: ClientStreams; readonly timer: Timer; greeted: boolean }
  | { readonly name: 'up'; readonly streams: ClientStreams; readonly process: ProcessId }
  | { readonly name: 'stopped' };

const STOPPED: Phase = { name: 'stopped' };

export class OutboundLink {
  readonly #options: OutboundLinkOptions;
  #address: string;
  #phase: Phase = STOPPED;
  #links = 0;
  #failures = 0;
  /** The last logged configuration problem, kept to suppress duplicate warnings. */
  #lastWarning: string | undefined;
  #refusal: string | undefined;
  /** The peer's release and the negotiated wire version, from the last handshake. */
  edition = UNKNOWN_SOFTWARE_VERSION;

  constructor(options: OutboundLinkOptions) {
    this.#options = options;
    this.#address = options.address;
  }

  get isUp(): boolean {
    return this.#phase.name === 'up';
  }

  /** The peer's reason for rejecting the link, or undefined if it has not rejected it. */
  get refusal(): string | undefined {
    return this.#refusal;
  }

  get queuedBytes(): number {
    return this.#phase.name === 'up' ? this.#phase.streams.queuedBytes : 0;
  }

  /** Sends a frame, or drops it if the link is down. */
  send(frame: Buffer, bulk: boolean): void {
    if (this.#phase.name === 'up') this.#phase.streams.send(frame, bulk);
  }

  start(): void {
    this.#dial();
  }

  setAddress(address: string): void {
    if (address === this.#address) return;
    this.#address = address;
    this.reset();
  }

  /** Closes the current connection and reconnects immediately. */
  reset(): void {
    if (this.#phase.name === 'stopped') return;
    this.#drop('this node reset the connection');
    this.#failures = 0;
    this.#dial();
  }

  stop(): void {
    this.#drop('this node is stopping');
  }

  #dial(): void {
    const { clock, identity, peer, dialling, secret, wireVersion } = this.#options;
    this.#links += 1;
    const link = this.#links;
    const streams: ClientStreams = new ClientStreams({
      address: this.#address,
      dialling,
      path: LINK_PATH,
      secret,
      wireVersion,
      hello: (bulk) => encodeLinkHello({ ...identity(), to: peer, link, bulk, edition: UNKNOWN_SOFTWARE_VERSION }),
      received: (frame) => {
        this.#received(frame, streams);
      },
      closed: (reason) => {
        this.#noteRefusal(reason);
        this.#failed(reason.message);
      },
    });
    const timer = clock.setTimer(CONNECT_TIMEOUT_MS, () => {
      this.#failed(`the peer did not answer within ${CONNECT_TIMEOUT_MS} ms`);
    });
    this.#phase = { name: 'dialling', streams, timer, greeted: false };
  }

  #received(bytes: Buffer, streams: ClientStreams): void {
    const frame = decodeLinkReply(bytes);
    if (frame.kind !== 'hello') {
      if (this.#phase.name !== 'up') throw new CodecError('the peer sent a reply before its handshake');
      return this.#options.receiver.answered(this.#phase.process, frame.position, frame.frame);
    }
    this.#check(frame.hello);
    if (this.#phase.name !== 'dialling') return;
    // The connection has two streams and frames can use either, so wait for the peer's handshake on both.
    if (!this.#phase.greeted) return void (this.#phase.greeted = true);
    this.#phase.timer.cancel();
    this.#phase = { name: 'up', streams, process: frame.hello.process };
    this.#failures = 0;
    this.#lastWarning = undefined;
    this.#refusal = undefined;
    this.edition = frame.hello.edition;
    this.#options.receiver.up(frame.hello);
  }

  #check(hello: LinkHello): void {
    const { cluster } = this.#options.identity();
    if (hello.cluster !== cluster)
      throw new CodecError(`the peer belongs to cluster ${hello.cluster}, but this node belongs to ${cluster}`);
    if (hello.process.node !== this.#options.peer) {
      throw new CodecError(`node ${hello.process.node} answers at the address of ${this.#options.peer}`);
    }
  }

  #failed(reason: string): void {
    this.#drop(reason);
    const backoffMs = this.#nextBackoffMs();
    const { peer, log, clock } = this.#options;
    log.debug({ peer, address: this.#address, reason, backoffMs }, 'The peer link is down; reconnecting');
    this.#warnOnce(reason);
    this.#phase = { name: 'waiting', timer: clock.setTimer(backoffMs, () => this.#dial()) };
  }

  #noteRefusal({ code, cause }: FulcrumError): void {
    const isRefused = code === 'INVALID_ARGUMENT' || code === 'PERMISSION_DENIED' || code === 'UNAUTHENTICATED';
    this.#refusal = isRefused ? describeGrpcError(cause) : undefined;
  }

  /** Warns once about a certificate problem or rejection, because retries alone will not fix it. */
  #warnOnce(reason: string): void {
    const { peer, dialling, log } = this.#options;
    const problem = (dialling === PLAIN ? undefined : tlsProblem(reason)) ?? this.#refusal;
    if (problem === undefined || problem === this.#lastWarning) return;
    this.#lastWarning = problem;
    log.warn({ peer, address: this.#address, reason }, `No link to ${peer}: ${problem}`);
  }

  /** Tears down the peer connection and any pending connect timer. Reports the peer as down if it was connected. */
  #drop(reason: string): void {
    const phase = this.#phase;
    this.#phase = STOPPED;
    if (phase.name === 'waiting' || phase.name === 'dialling') phase.timer.cancel();
    if (phase.name === 'dialling' || phase.name === 'up') phase.streams.close();
    if (phase.name === 'up') this.#options.receiver.down(this.#options.peer, reason);
  }

  /** Returns an exponential backoff with 50% jitter, so peers do not reconnect in lockstep. */
  #nextBackoffMs(): number {
    const limitMs = exponentialBackoffMs(this.#failures, RECONNECT_BACKOFF_MIN_MS, RECONNECT_BACKOFF_MAX_MS);
    this.#failures = Math.min(this.#failures + 1, 16);
    return Math.max(RECONNECT_BACKOFF_MIN_MS, limitMs * (0.5 + this.#options.random.unit() / 2));
  }
}
