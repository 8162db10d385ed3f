/**
 * This node's outgoing link to one peer. It reconnects with backoff until the node stops, and moves to a new connection
 * without going down when a proxy drains the current one.
 */
import { exponentialBackoffMs } from '../../core/util/backoff.js';
import { RECONNECT_BACKOFF_MAX_MS, RECONNECT_BACKOFF_MIN_MS } from '../../core/defaults.js';
import type { Timer } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { Random } from '../../ports/random.js';
import type { FulcrumError } from '../../core/errors.js';
import type { SoftwareVersion } from '../../core/wire-version.js';
import { describeGrpcError } from './grpc-errors.js';
import type { LinkHello } from '../wire/link-frames.js';
import { LinkConnection, type LinkConnectionEvents, type LinkConnectionOptions } from './link-connection.js';
import { PLAINTEXT_DIALER } from './tls.js';
import { tlsProblem } from '../../core/cluster-file/tls-problem.js';

interface OutboundLinkOptions extends Omit<LinkConnectionOptions, 'address'> {
  /** Returns the addresses at which the peer may listen. Each failed attempt moves on to the next one. */
  readonly addresses: () => readonly string[];
  readonly onOpened: () => void;
  readonly random: Random;
  readonly log: Log;
}

/** How often a replaced connection is checked for outstanding replies. */
const DRAIN_POLL_MS = 100;

export class OutboundLink {
  readonly #options: OutboundLinkOptions;
  /** The address of the latest attempt. */
  #address = '';
  /** The open connection that carries new frames. */
  #activeConnection: LinkConnection | undefined;
  /** The connection that is being opened, or the backoff before it. */
  #pendingConnection: LinkConnection | undefined;
  #backoff: Timer | undefined;
  /** Replaced connections that stay open for their outstanding replies. */
  readonly #drainingConnections = new Map<
    LinkConnection,
    { readonly isAwaited: () => boolean; readonly timer: Timer }
  >();
  #isStarted = false;
  #lastLinkId = 0;
  #failures = 0;
  /** The problems logged since the link was last up, kept to suppress duplicate warnings. */
  readonly #warnings = new Set<string>();
  #refusal: string | undefined;
  /** The last process of the peer that connected to this node. */
  #lastPeerIncarnation: string | undefined;
  /** The peer's release and the negotiated wire version, from the last handshake. */
  software: SoftwareVersion | undefined;

  constructor(options: OutboundLinkOptions) {
    this.#options = options;
  }

  get isUp(): boolean {
    return this.#activeConnection !== undefined;
  }

  /** The address at which the peer has answered, while the link is up. */
  get reachedAt(): string | undefined {
    return this.#activeConnection?.address;
  }

  /** The peer's reason for rejecting the link, or undefined if it has not rejected it. */
  get refusal(): string | undefined {
    return this.#refusal;
  }

  get queuedBytes(): number {
    return this.#activeConnection?.queuedBytes ?? 0;
  }

  /** Sends a frame, or drops it if the link is down. */
  send(frame: Buffer, bulk: boolean): void {
    this.#activeConnection?.send(frame, bulk);
  }

  start(): void {
    this.#isStarted = true;
    this.#dial();
  }

  /** Reconnects if the address in use is no longer one of the peer's. */
  checkAddress(): void {
    if (!this.#options.addresses().includes(this.#address)) this.reset();
  }

  /** Closes the current connection and reconnects immediately. */
  reset(): void {
    if (!this.#isStarted) return;
    this.#disconnect('this node reset the connection');
    this.#failures = 0;
    this.#dial();
  }

  /** Skips the backoff, or an attempt at an old address, when a process of the peer first connects to this node. */
  peerIsRunning(incarnation: string): void {
    if (incarnation === this.#lastPeerIncarnation) return;
    this.#lastPeerIncarnation = incarnation;
    this.#failures = 0;
    if (!this.isUp && this.#pendingConnection?.address !== this.#options.addresses()[0]) this.#dial();
  }

  stop(): void {
    this.#isStarted = false;
    this.#disconnect('this node is stopping');
  }

  readonly #events: LinkConnectionEvents = {
    opened: (connection, hello) => this.#onConnectionOpened(connection, hello),
    draining: (connection) => {
      if (connection === this.#activeConnection) this.#dial();
    },
    failed: (connection, reason, error) => this.#onConnectionFailed(connection, reason, error),
    connectProblem: (problem) => this.#warnOnce(problem, problem),
  };

  /** Dials the peer's first address, or the one after `failedAddress`. */
  #dial(failedAddress = ''): void {
    this.#cancelDial();
    if (!this.#isStarted) return;
    const addresses = this.#options.addresses();
    this.#address = addresses[(addresses.indexOf(failedAddress) + 1) % addresses.length]!;
    this.#lastLinkId += 1;
    this.#pendingConnection = new LinkConnection(
      { ...this.#options, address: this.#address },
      this.#lastLinkId,
      this.#events,
    );
  }

  #cancelDial(): void {
    this.#backoff?.cancel();
    this.#pendingConnection?.close();
    this.#pendingConnection = undefined;
  }

  #onConnectionOpened(connection: LinkConnection, hello: LinkHello): void {
    const { peer, receiver, log } = this.#options;
    const old = this.#activeConnection;
    const isSameProcess = old?.hello?.process.incarnation === hello.process.incarnation;
    this.#pendingConnection = undefined;
    if (!isSameProcess) this.#disconnect('the peer has restarted');
    this.#activeConnection = connection;
    this.#failures = 0;
    this.#warnings.clear();
    this.#refusal = undefined;
    this.software = hello.software;
    this.#options.onOpened();
    if (!isSameProcess) return receiver.up(hello);
    log.info({ peer, address: this.#address }, 'Moved the link to a new connection after GOAWAY');
    this.#closeWhenAnswered(old, receiver.outstanding(peer));
  }

  #closeWhenAnswered(old: LinkConnection, isAwaited: () => boolean): void {
    const timer = this.#options.clock.setTimer(DRAIN_POLL_MS, () => {
      if (isAwaited()) return this.#closeWhenAnswered(old, isAwaited);
      this.#drainingConnections.delete(old);
      old.close();
    });
    this.#drainingConnections.set(old, { isAwaited, timer });
  }

  #onConnectionFailed(connection: LinkConnection, reason: string, error: FulcrumError | undefined): void {
    const { peer, log, clock, dialer } = this.#options;
    const retired = this.#drainingConnections.get(connection);
    retired?.timer.cancel();
    this.#drainingConnections.delete(connection);
    if (retired?.isAwaited() === false) return;
    if (error !== undefined) this.#recordRefusal(error);
    // If only the replacement failed, the draining connection stays in use.
    if (connection === this.#pendingConnection) this.#pendingConnection = undefined;
    else this.#disconnect(reason);
    const backoffMs = this.#nextBackoffMs();
    log.debug({ peer, address: this.#address, reason, backoffMs }, 'The peer link is down; reconnecting');
    const problem = (dialer === PLAINTEXT_DIALER ? undefined : tlsProblem(reason)) ?? this.#refusal;
    if (problem !== undefined) this.#warnOnce(problem, reason);
    const failedAddress = connection.hello === undefined ? connection.address : undefined;
    if (this.#isStarted) this.#backoff = clock.setTimer(backoffMs, () => this.#dial(failedAddress));
  }

  #recordRefusal({ code, cause }: FulcrumError): void {
    const isRefused = code === 'INVALID_ARGUMENT' || code === 'PERMISSION_DENIED' || code === 'UNAUTHENTICATED';
    this.#refusal = isRefused ? describeGrpcError(cause) : undefined;
  }

  /** Warns once about a problem that retries alone may not fix, such as DNS, a certificate or a rejection. */
  #warnOnce(problem: string, reason: string): void {
    const { peer, log } = this.#options;
    if (this.#warnings.has(problem)) return;
    this.#warnings.add(problem);
    log.warn({ peer, address: this.#address, reason }, `No link to ${peer}: ${problem}`);
  }

  /** Closes every connection and cancels the backoff. Reports the peer as down if it was connected. */
  #disconnect(reason: string): void {
    const current = this.#activeConnection;
    this.#activeConnection = undefined;
    this.#cancelDial();
    for (const [connection, { timer }] of this.#drainingConnections) {
      timer.cancel();
      connection.close();
    }
    this.#drainingConnections.clear();
    current?.close();
    if (current !== undefined) this.#options.receiver.down(this.#options.peer, reason);
  }

  /** Returns an exponential backoff with 50% jitter, so peers do not reconnect in lockstep. */
  #nextBackoffMs(): number {
    const limitMs = exponentialBackoffMs(this.#failures, RECONNECT_BACKOFF_MIN_MS, RECONNECT_BACKOFF_MAX_MS);
    this.#failures = Math.min(this.#failures + 1, 16);
    return Math.max(RECONNECT_BACKOFF_MIN_MS, limitMs * (0.5 + this.#options.random.unit() / 2));
  }
}
