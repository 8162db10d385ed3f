/** The client's channel to one node: a multiplexed stream that reconnects with backoff, and the node's health state. */
import { exponentialBackoffMs } from '../../core/util/backoff.js';
import {
  CONNECT_TIMEOUT_MS,
  PIPE_RECONNECT_MAX_MS,
  RECONNECT_BACKOFF_MIN_MS,
  SUSPECT_AFTER_MS,
  TOTAL_TIMEOUT_MS,
} from '../../core/defaults.js';
import type { Timer } from '../../ports/clock.js';
import type { LoadReport } from '../../ports/kv.js';
import type { Hello, PipeReply } from '../../ports/pipe.js';
import type { Random } from '../../ports/random.js';
import type { CallAttempt, AttemptChannel } from '../call.js';
import type { ClockRoundTrip } from '../../core/peers/clock-offset.js';
import type { Events } from '../events.js';
import { isAuthFailure } from '../failures.js';
import { CircuitBreaker, type BreakerChange, type CircuitBreakerOptions } from '../resilience/circuit-breaker.js';
import { LoadScore } from '../resilience/load-score.js';
import type { Scored } from '../resilience/picker.js';
import { NodeActivity } from '../node-activity.js';
import {
  NO_OP_CONNECTION_OWNER,
  PipeConnection,
  type ConnectionOwner,
  type ConnectionDeps,
} from './pipe-connection.js';

export interface NodeChannelDeps extends ConnectionDeps {
  readonly random: Random;
  readonly events: Events;
  readonly breaker: CircuitBreakerOptions;
}

export interface NodeEndpoint {
  readonly id: string | undefined;
  readonly address: string;
  readonly fixed: boolean;
}

export interface NodeChannelOwner {
  opened(pipe: NodeChannel, hello: Hello, exchange: ClockRoundTrip): void;
  changed(pipe: NodeChannel, hello: Hello): void;
  /** `wasOpen` is false if a connection attempt failed. */
  failed(pipe: NodeChannel, wasOpen: boolean): void;
  /** Called when the node stops or resumes responding on an open connection. */
  livenessChanged(pipe: NodeChannel): void;
  /** The node's breaker opened, closed, or became half-open. */
  breakerChanged(pipe: NodeChannel): void;
  onRoundTrip(pipe: NodeChannel, exchange: ClockRoundTrip): void;
  /** Whether this heartbeat pings a node even while it answers calls. */
  readonly measuresLinks: boolean;
  measuredLink(pipe: NodeChannel, roundTripMs: number): void;
}

export class NodeChannel implements AttemptChannel, ConnectionOwner, Scored {
  /** The node's ID. Undefined for a bare address until the first connection succeeds. */
  id: string | undefined;
  /** The address to use for the next connection attempt. */
  address: string;
  /** Whether a connection attempt has completed, successfully or not. */
  tried = false;
  /** If true, this connection keeps its given address, which may be a proxy. */
  readonly fixed: boolean;
  /** The address that the node advertised when it last answered here. A different one means that it has moved. */
  advertised: string | undefined;
  /** The error that closed the connection, or undefined while it is open. */
  problem: Error | undefined;
  readonly breaker: CircuitBreaker;
  readonly load = new LoadScore();
  heldUntilMs = -Infinity;
  cutOffUntilMs = -Infinity;
  activity = new NodeActivity();
  progressMs = -Infinity;
  /** The node that this one last reported as set aside. */
  reportedSlowNode: string | undefined;
  /** Since when the other nodes have set this one aside. */
  setAsideAtMs: number | undefined;
  /** True while this node or the link to it is slow, so that it is used last. */
  isSlow = false;
  /** True while calls that would normally go to this node are redirected to other nodes. */
  isBypassed = false;
  /** The state reported in the last `connection` event. */
  lastReportedConnected: boolean | undefined;
  /** When the connection was last lost. */
  #disconnectedAtMs = -Infinity;
  #breakerOpenedAtMs = -Infinity;
  #seenAsReplicaAtMs = -Infinity;
  readonly #deps: NodeChannelDeps;
  readonly #owner: NodeChannelOwner;
  #connection: PipeConnection | undefined;
  /** The connection that is being opened to replace a draining one. */
  #replacementConnection: PipeConnection | undefined;
  /** Replaced connections that still have calls in flight. */
  readonly #drainingConnections = new Set<PipeConnection>();
  #isConnected = false;
  #connectFailureCount = 0;
  #connectStartedAtMs = 0;
  #reconnectTimer: Timer | undefined;
  #stopped = false;
  /** Whether the circuit breaker is open or half-open. */
  #isBreakerTripped = false;
  /** Whether the node has completed a call or has restarted since its breaker last opened. */
  hasRecovered = false;
  #incarnation: string | undefined;

  constructor(place: NodeEndpoint, deps: NodeChannelDeps, owner: NodeChannelOwner) {
    this.id = place.id;
    this.address = place.address;
    this.fixed = place.fixed;
    this.advertised = place.address;
    this.#deps = deps;
    this.#owner = owner;
    this.breaker = new CircuitBreaker({ ...deps.breaker, onChange: (change) => this.#onBreakerChange(change) });
  }

  get name(): string {
    return this.id ?? this.address;
  }

  get isBreakerTripped(): boolean {
    return this.#isBreakerTripped;
  }

  get open(): boolean {
    return this.#isConnected;
  }

  /** Whether the connection is closed and the next connection attempt may succeed. */
  get isReconnecting(): boolean {
    return !this.#isConnected && !this.#stopped && !isAuthFailure(this.problem);
  }

  /** Whether the first connection attempt is still running and has had to wait for a DNS look-up. */
  get isDelayedByLookup(): boolean {
    return !this.tried && this.#connection?.neededLookup === true;
  }

  get ready(): boolean {
    return this.#isConnected && this.#connection!.ready;
  }

  /** The number of attempts queued for the next frame. */
  get queued(): number {
    return this.#connection?.queued ?? 0;
  }

  get attempts(): readonly CallAttempt[] {
    return this.#connection?.attempts ?? [];
  }

  get queuedMs(): number {
    return this.activity.queuedMs + (this.#connection?.sendDelayMs ?? 0);
  }

  /** True if the connection is open but unresponsive. The node is then used only as a last resort. */
  get isSilent(): boolean {
    return this.#isConnected && this.#connection!.isSilent;
  }

  /**
   * Returns whether the node may soon be usable: it is only congested, or disconnected recently and may be restarting.
   */
  mayRecoverSoon(nowMs: number): boolean {
    return this.#isConnected || (!isAuthFailure(this.problem) && nowMs - this.#disconnectedAtMs < TOTAL_TIMEOUT_MS);
  }

  beat(awakeMs: number): void {
    this.#connection?.beat(awakeMs, this.#owner.measuresLinks);
    for (const connection of this.#drainingConnections) connection.beat(awakeMs);
  }

  score(nowMs: number): number {
    return this.load.score(nowMs);
  }

  /**
   * Records that another node got a reply from this one, so it works as a replica even if this client cannot reach it.
   */
  seenAsReplica(nowMs: number): void {
    this.#seenAsReplicaAtMs = nowMs;
  }

  /**
   * Returns whether the node counts as a failed replica: its circuit breaker is open, and no reply from another node
   * has since shown it working. A node seen working just before the breaker opened gets a grace period of
   * SUSPECT_AFTER_MS.
   */
  isBroken(nowMs: number): boolean {
    const state = this.breaker.stateAt(nowMs);
    if (state.kind !== 'open' || nowMs >= state.untilMs || this.#seenAsReplicaAtMs >= this.#breakerOpenedAtMs)
      return false;
    return (
      this.#seenAsReplicaAtMs < this.#breakerOpenedAtMs - SUSPECT_AFTER_MS ||
      nowMs >= this.#breakerOpenedAtMs + SUSPECT_AFTER_MS
    );
  }

  start(): void {
    this.#reconnectTimer = undefined;
    if (this.#stopped) return;
    this.#connection = new PipeConnection(this.#deps, this);
    this.#connectStartedAtMs = this.#deps.clock.monotonicMs();
    this.#connection.start(this.address, this.tried ? PIPE_RECONNECT_MAX_MS : CONNECT_TIMEOUT_MS);
  }

  /** Ends the wait before the next connection attempt, if there is one. */
  skipBackoff(): void {
    if (this.#reconnectTimer === undefined || !this.isReconnecting) return;
    this.#reconnectTimer.cancel();
    this.start();
  }

  /** Closes all connections and stops reconnecting. */
  stop(reason: Error): void {
    this.leave(reason);
    for (const connection of this.#drainingConnections) connection.close(reason);
  }

  /** Like `stop`, but lets the calls on replaced connections finish. */
  leave(reason: Error): void {
    this.#stopped = true;
    this.#reconnectTimer?.cancel();
    this.#connection?.close(reason);
  }

  /** Closes the current connection and reconnects after a backoff. */
  refuse(reason: Error): void {
    this.#connection?.close(reason);
  }

  send(attempt: CallAttempt): void {
    this.#connection!.send(attempt);
  }

  forget(attempt: CallAttempt): void {
    this.#connection?.forget(attempt);
    if (this.#drainingConnections.size > 0)
      for (const connection of this.#drainingConnections) connection.forget(attempt);
  }

  /**
   * Opens a new connection while calls keep using the draining one. If that fails, the node counts as disconnected, so
   * that a proxy that is shutting down loses its clients.
   */
  draining(): void {
    const successor = new PipeConnection(this.#deps, {
      ...NO_OP_CONNECTION_OWNER,
      opened: (hello, exchange) => {
        this.#replaceWith(successor);
        this.opened(hello, exchange);
      },
      closed: (reason) => {
        this.#replaceWith(successor);
        this.closed(reason);
      },
    });
    this.#replacementConnection = successor;
    successor.start(this.address, CONNECT_TIMEOUT_MS);
  }

  opened(hello: Hello, exchange: ClockRoundTrip): void {
    this.tried = true;
    this.problem = undefined;
    this.activity = new NodeActivity();
    this.reportedSlowNode = hello.slowNode;
    this.#isConnected = true;
    this.#connectFailureCount = 0;
    this.breaker.heard(exchange.receivedMs);
    if (this.#isBreakerTripped && hello.process.incarnation !== this.#incarnation) {
      // The node has restarted since the failures that opened its circuit breaker.
      this.hasRecovered = true;
      this.seenAsReplica(exchange.receivedMs);
    }
    this.#incarnation = hello.process.incarnation;
    this.#owner.opened(this, hello, exchange);
  }

  changed(hello: Hello): void {
    this.reportedSlowNode = hello.slowNode;
    this.#owner.changed(this, hello);
  }

  heard(batch: readonly PipeReply[]): void {
    if (!this.#isBreakerTripped) return;
    this.hasRecovered ||= batch.some(({ reply }) => reply.kind !== 'error');
    this.breaker.heard(this.#deps.clock.monotonicMs());
  }

  reported(report: LoadReport, lastReceivedId: number): void {
    this.activity.reported(report, lastReceivedId, this.#deps.clock.monotonicMs());
  }

  closed(reason: Error): void {
    this.tried = true;
    this.problem = reason;
    this.#replacementConnection?.transferTo(NO_OP_CONNECTION_OWNER);
    this.#replacementConnection?.close(reason);
    this.#replacementConnection = undefined;
    const wasOpen = this.#isConnected;
    if (wasOpen) this.#connectStartedAtMs = this.#disconnectedAtMs = this.#deps.clock.monotonicMs();
    this.#isConnected = false;
    if (!this.#stopped)
      this.#reconnectTimer = this.#deps.clock.setTimer(this.#nextReconnectDelayMs(), () => this.start());
    this.#owner.failed(this, wasOpen);
  }

  progressed(): void {
    this.progressMs = this.#deps.clock.monotonicMs();
  }

  silent(): void {
    this.#owner.livenessChanged(this);
  }

  responsiveAgain(): void {
    this.breaker.heard(this.#deps.clock.monotonicMs());
    this.#owner.livenessChanged(this);
  }

  onRoundTrip(exchange: ClockRoundTrip): void {
    this.#owner.onRoundTrip(this, exchange);
  }

  measuredLink(roundTripMs: number): void {
    this.#owner.measuredLink(this, roundTripMs);
  }

  #replaceWith(successor: PipeConnection): void {
    const old = this.#connection!;
    this.#connection = successor;
    this.#replacementConnection = undefined;
    successor.transferTo(this);
    this.#drainingConnections.add(old);
    old.transferTo({ ...NO_OP_CONNECTION_OWNER, closed: () => void this.#drainingConnections.delete(old) });
    old.closeWhenIdle();
  }

  #onBreakerChange({ from, to, atMs }: BreakerChange): void {
    this.#isBreakerTripped = to.kind !== 'closed';
    if (to.kind === 'open') {
      this.#breakerOpenedAtMs = atMs;
      this.hasRecovered = false;
    }
    const { events } = this.#deps;
    if (events.isHeard) events.emit({ kind: 'breaker', node: this.name, from, to });
    this.#owner.breakerChanged(this);
  }

  /**
   * Returns the reconnect delay: exponential backoff with 50% jitter, so that clients do not reconnect in step. The
   * duration of the failed connection attempt is subtracted.
   */
  #nextReconnectDelayMs(): number {
    const bound = exponentialBackoffMs(this.#connectFailureCount, RECONNECT_BACKOFF_MIN_MS, PIPE_RECONNECT_MAX_MS);
    this.#connectFailureCount = Math.min(this.#connectFailureCount + 1, 16);
    const jitter = 0.5 + this.#deps.random.unit() / 2;
    const tookMs = this.#deps.clock.monotonicMs() - this.#connectStartedAtMs;
    return Math.max(bound * jitter - tookMs, Math.min(bound, RECONNECT_BACKOFF_MIN_MS) * jitter);
  }
}
