/** The client's channel to one node: a multiplexed stream that reconnects with backoff, and the node's health state. */
import { exponentialBackoffMs } from '../../core/backoff.js';
import {
  CONNECT_TIMEOUT_MS,
  LARGE_VALUE_BYTES,
  PIPE_RECONNECT_MAX_MS,
  RECONNECT_BACKOFF_MIN_MS,
  SUSPECT_AFTER_MS,
  TOTAL_TIMEOUT_MS,
} from '../../core/defaults.js';
import type { Reply } from '../../core/request.js';
import type { Timer } from '../../ports/clock.js';
import type { Hello, PipeReply } from '../../ports/pipe.js';
import type { Random } from '../../ports/random.js';
import type { Attempt, Carrier } from '../call.js';
import type { ClockExchange } from '../cluster-clock.js';
import type { Events } from '../events.js';
import { isUnknownCaller } from '../failures.js';
import { CircuitBreaker, type BreakerChange, type CircuitBreakerOptions } from '../resilience/circuit-breaker.js';
import { LoadScore } from '../resilience/load-score.js';
import type { Scored } from '../resilience/picker.js';
import { PipeConnection, type ConnectionOwner, type ConnectionParts } from './pipe-connection.js';

export interface NodePipeParts extends ConnectionParts {
  readonly random: Random;
  readonly events: Events;
  readonly breaker: CircuitBreakerOptions;
}

export interface NodePlace {
  readonly id: string | undefined;
  readonly address: string;
  readonly fixed: boolean;
}

export interface NodePipeOwner {
  opened(pipe: NodePipe, hello: Hello, exchange: ClockExchange): void;
  changed(pipe: NodePipe, hello: Hello): void;
  failed(pipe: NodePipe): void;
  /** Called when the node stops or resumes responding on an open connection. */
  wavered(pipe: NodePipe): void;
  /** The node's breaker opened, closed, or became half-open. */
  judged(pipe: NodePipe): void;
  timed(pipe: NodePipe, exchange: ClockExchange): void;
}

export class NodePipe implements Carrier, ConnectionOwner, Scored {
  /** The node's ID. Undefined for a bare address until the first connection succeeds. */
  id: string | undefined;
  /** The address to use for the next connection attempt. */
  address: string;
  /** Whether a connection attempt has completed, successfully or not. */
  tried = false;
  /** If true, the address that the cluster advertises is ignored, because the given one may be a proxy. */
  readonly fixed: boolean;
  /** The error that closed the connection, or undefined while it is open. */
  problem: Error | undefined;
  readonly breaker: CircuitBreaker;
  readonly load = new LoadScore();
  heldUntilMs = -Infinity;
  cutOffUntilMs = -Infinity;
  largeMs = -Infinity;
  /** True while calls for this node's primary keys fail over to other nodes. */
  isPassedOver = false;
  /** The state reported in the last `connection` event. */
  isToldConnected: boolean | undefined;
  /** When the connection was last lost. */
  #lostMs = -Infinity;
  #openedMs = -Infinity;
  #seenMs = -Infinity;
  readonly #parts: NodePipeParts;
  readonly #owner: NodePipeOwner;
  #connection: PipeConnection | undefined;
  #open = false;
  #failures = 0;
  #startedMs = 0;
  #reopening: Timer | undefined;
  #stopped = false;
  /** Whether the circuit breaker is open or half-open. */
  #isTroubled = false;

  constructor(place: NodePlace, parts: NodePipeParts, owner: NodePipeOwner) {
    this.id = place.id;
    this.address = place.address;
    this.fixed = place.fixed;
    this.#parts = parts;
    this.#owner = owner;
    this.breaker = new CircuitBreaker({ ...parts.breaker, onChange: (change) => this.#judged(change) });
  }

  get name(): string {
    return this.id ?? this.address;
  }

  get isTroubled(): boolean {
    return this.#isTroubled;
  }

  get open(): boolean {
    return this.#open;
  }

  get ready(): boolean {
    return this.#open && this.#connection!.ready;
  }

  /** The number of attempts queued for the next frame. */
  get queued(): number {
    return this.#connection?.queued ?? 0;
  }

  /** True if the connection is open but unresponsive. The node is then used only as a last resort. */
  get isSilent(): boolean {
    return this.#open && this.#connection!.isSilent;
  }

  /**
   * Returns whether the node may soon be usable: it is only congested, or disconnected recently and may be restarting.
   */
  mayReturn(nowMs: number): boolean {
    return this.#open || (!isUnknownCaller(this.problem) && nowMs - this.#lostMs < TOTAL_TIMEOUT_MS);
  }

  beat(awakeMs: number): void {
    this.#connection?.beat(awakeMs);
  }

  score(nowMs: number): number {
    return this.load.score(nowMs);
  }

  /**
   * Records that another node got a reply from this one, so it works as a replica even if this client cannot reach it.
   */
  seenAsReplica(nowMs: number): void {
    this.#seenMs = nowMs;
  }

  /**
   * Returns whether the node should be counted as a failed replica: its breaker is open and no receipt has named it
   * since. A node that was named just before the breaker opened gets a grace period of SUSPECT_AFTER_MS.
   */
  isBroken(nowMs: number): boolean {
    const state = this.breaker.stateAt(nowMs);
    if (state.kind !== 'open' || nowMs >= state.untilMs || this.#seenMs >= this.#openedMs) return false;
    return this.#seenMs < this.#openedMs - SUSPECT_AFTER_MS || nowMs >= this.#openedMs + SUSPECT_AFTER_MS;
  }

  start(): void {
    if (this.#stopped) return;
    this.#connection = new PipeConnection(this.#parts, this);
    this.#startedMs = this.#parts.clock.monotonicMs();
    this.#connection.start(this.address, this.tried ? PIPE_RECONNECT_MAX_MS : CONNECT_TIMEOUT_MS);
  }

  /** Closes the connection and stops reconnecting. */
  stop(reason: Error): void {
    this.#stopped = true;
    this.#reopening?.cancel();
    this.#connection?.close(reason);
  }

  /** Closes the current connection and reconnects after a backoff. */
  refuse(reason: Error): void {
    this.#connection?.close(reason);
  }

  send(attempt: Attempt): void {
    this.#connection!.send(attempt);
  }

  forget(attempt: Attempt): void {
    this.#connection?.forget(attempt);
  }

  opened(hello: Hello, exchange: ClockExchange): void {
    this.tried = true;
    this.problem = undefined;
    this.#open = true;
    this.#failures = 0;
    this.breaker.heard(exchange.receivedMs);
    this.#owner.opened(this, hello, exchange);
  }

  changed(hello: Hello): void {
    this.#owner.changed(this, hello);
  }

  heard(batch: readonly PipeReply[]): void {
    // Large values are sent in separate frames, so checking the first reply is enough.
    const isLarge = isLargeValue(batch[0]?.reply);
    if (!isLarge && !this.#isTroubled) return;
    const nowMs = this.#parts.clock.monotonicMs();
    if (isLarge) this.largeMs = nowMs;
    this.breaker.heard(nowMs);
  }

  closed(reason: Error): void {
    this.tried = true;
    this.problem = reason;
    if (this.#open) this.#startedMs = this.#lostMs = this.#parts.clock.monotonicMs();
    this.#open = false;
    if (!this.#stopped) this.#reopening = this.#parts.clock.setTimer(this.#pauseMs(), () => this.start());
    this.#owner.failed(this);
  }

  silent(): void {
    this.#owner.wavered(this);
  }

  heardAgain(): void {
    this.breaker.heard(this.#parts.clock.monotonicMs());
    this.#owner.wavered(this);
  }

  timed(exchange: ClockExchange): void {
    this.#owner.timed(this, exchange);
  }

  #judged({ from, to, atMs }: BreakerChange): void {
    this.#isTroubled = to.kind !== 'closed';
    if (to.kind === 'open') this.#openedMs = atMs;
    const { events } = this.#parts;
    if (events.isHeard) events.tell({ kind: 'breaker', node: this.name, from, to });
    this.#owner.judged(this);
  }

  /**
   * Returns the reconnect delay: exponential backoff with 50% jitter, so that clients do not reconnect in step. The
   * duration of the failed connection attempt is subtracted.
   */
  #pauseMs(): number {
    const bound = exponentialBackoffMs(this.#failures, RECONNECT_BACKOFF_MIN_MS, PIPE_RECONNECT_MAX_MS);
    this.#failures = Math.min(this.#failures + 1, 16);
    const jitter = 0.5 + this.#parts.random.unit() / 2;
    const tookMs = this.#parts.clock.monotonicMs() - this.#startedMs;
    return Math.max(bound * jitter - tookMs, Math.min(bound, RECONNECT_BACKOFF_MIN_MS) * jitter);
  }
}

function isLargeValue(reply: Reply | undefined): boolean {
  return reply?.kind === 'value' && reply.value !== null && reply.value.length > LARGE_VALUE_BYTES;
}
