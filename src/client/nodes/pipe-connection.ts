/** One multiplexed stream to a node, from open to close. Tracks its queued and unanswered attempts. */
import type { Micros, ProcessId } from '../../core/register/ballot.js';
import { LARGE_VALUE_BYTES, LINK_QUEUE_BYTES_MAX, PIPE_HEARTBEAT_MS, PIPE_LOST_AFTER_MS } from '../../core/defaults.js';
import { isLargeRequest } from '../../core/requests/request.js';
import { IdTable } from './id-table.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { LoadReport } from '../../ports/kv.js';
import { PING, type Hello, type Pipe, type PipeEvents, type PipeReply, type PipeTransport } from '../../ports/pipe.js';
import type { CallAttempt, AttemptListener } from '../call.js';
import type { ProcessLoad } from '../process-load.js';
import type { ClockRoundTrip } from '../../core/peers/clock-offset.js';
import { setConnectTimer } from './connect-timer.js';
import { LivenessTracker, StaleConnectionDetector } from './heartbeat.js';
import type { FrameBatcher } from './frame-batcher.js';
import { SendQueue } from './send-queue.js';

/** The minimum ping timeout after a long pause of this process. Twice the handshake time is used if that is longer. */
const STALE_TIMEOUT_MIN_MS = 2 * PIPE_HEARTBEAT_MS;

export interface ConnectionDeps {
  readonly transport: PipeTransport;
  readonly clock: Clock;
  readonly client: ProcessId;
  readonly sink: AttemptListener;
  readonly linger: FrameBatcher;
  readonly processLoad: ProcessLoad;
}

export interface ConnectionOwner {
  opened(hello: Hello, exchange: ClockRoundTrip): void;
  changed(hello: Hello): void;
  /** Called for every frame of replies, including replies to abandoned attempts. */
  heard(batch: readonly PipeReply[]): void;
  reported(report: LoadReport, lastReceivedId: number): void;
  /** Called once when the stream closes, before its pending attempts are reported as lost. */
  closed(reason: Error): void;
  /** Called when the node becomes unresponsive. Either `responsiveAgain` or `closed` follows. */
  silent(): void;
  responsiveAgain(): void;
  /** Called repeatedly while a slow frame is moving, in either direction. */
  progressed(): void;
  /** Called with a sample of the node's clock, taken from a reply or a ping. */
  onRoundTrip(exchange: ClockRoundTrip): void;
  /** Called with a ping's round trip, less the lag of the node's process. */
  measuredLink(roundTripMs: number): void;
  /** Called when the open stream should be replaced, because the server or a proxy is draining it. */
  draining(): void;
}

/** An owner that ignores every event. */
export const NO_OP_CONNECTION_OWNER: ConnectionOwner = {
  opened: ignore,
  changed: ignore,
  heard: ignore,
  reported: ignore,
  closed: ignore,
  silent: ignore,
  responsiveAgain: ignore,
  progressed: ignore,
  onRoundTrip: ignore,
  measuredLink: ignore,
  draining: ignore,
};

function ignore(): void {}

export class PipeConnection implements PipeEvents {
  readonly #unanswered = new IdTable<CallAttempt>();
  #pipe: Pipe | undefined;
  #phase: 'opening' | 'open' | 'closed' = 'opening';
  #startedAtMs = 0;
  #connectTimer: Timer | undefined;
  #queue: CallAttempt[] = [];
  readonly #small = new SendQueue();
  readonly #large = new SendQueue();
  #congested = false;
  #nextId = 1;
  readonly #livenessTracker = new LivenessTracker();
  /** Undefined until the stream is open. */
  #staleCheck: StaleConnectionDetector | undefined;
  #staleTimeoutMs = STALE_TIMEOUT_MIN_MS;
  /** When the last long pause of this process ended, on the heartbeat's clock. */
  #processResumedAtMs = 0;
  /** When each unanswered ping was sent, oldest first. */
  readonly #pingsSentMs: number[] = [];
  #timeoutMs = 0;
  #neededDnsLookup = false;
  #wantsDrain = false;
  /** Whether requests were waiting to be uploaded when the last ping was sent. */
  #isPingQueued = false;
  #closesWhenIdle = false;

  constructor(
    private readonly deps: ConnectionDeps,
    private owner: ConnectionOwner,
  ) {}

  start(address: string, timeoutMs: number): void {
    const { transport, client } = this.deps;
    this.#timeoutMs = timeoutMs;
    this.#startConnectTimer();
    try {
      this.#pipe = transport.open(address, client, this);
    } catch (error) {
      this.closed(error as Error);
    }
    // `transport.open` may have reported a failure synchronously.
    if (this.#hasEnded()) this.#pipe?.close();
  }

  /** Whether opening the stream had to wait for a DNS look-up. */
  get neededLookup(): boolean {
    return this.#neededDnsLookup;
  }

  /** Reports all further events to another owner. */
  transferTo(owner: ConnectionOwner): void {
    this.owner = owner;
  }

  /** Closes the stream as soon as no attempt is queued or unanswered. */
  closeWhenIdle(): void {
    this.#closesWhenIdle = true;
    this.#closeIfIdle();
  }

  /** Whether the stream is open and its send queue is below the backpressure limit. */
  get ready(): boolean {
    if (this.#phase !== 'open') return false;
    if (this.#congested) this.#congested = this.#isCongested();
    return !this.#congested;
  }

  /** Whether the node has stopped responding to heartbeats. */
  get isSilent(): boolean {
    return this.#livenessTracker.isSilent;
  }

  /** @param measuresLink - whether to ping the node even while it answers calls */
  beat(awakeMs: number, measuresLink = false): void {
    if (this.#phase !== 'open' || this.#pipe === undefined) return;
    const wasSilent = this.#livenessTracker.isSilent;
    const liveness = this.#livenessTracker.beat(awakeMs, this.#queuedBytes);
    const wasPaused = this.#staleCheck!.detectPause();
    if (wasPaused) this.#processResumedAtMs = awakeMs;
    if (liveness === 'lost') return this.close(new Error(`the node has not responded for ${PIPE_LOST_AFTER_MS} ms`));
    const quietMs = Math.min(this.#livenessTracker.quietMs(awakeMs), awakeMs - this.#processResumedAtMs);
    if (this.#staleCheck!.isStale && quietMs >= this.#staleTimeoutMs)
      return this.close(new Error('the connection has not responded since a pause of this process'));
    if (liveness === 'silent' && !wasSilent) this.owner.silent();
    if (!wasPaused && ((liveness === 'heard' && !measuresLink) || this.#pingsSentMs.length > 0)) return;
    this.#isPingQueued = this.#queuedBytes > 0;
    this.#pingsSentMs.push(this.deps.clock.monotonicMs());
    this.#pipe.echo([PING]);
  }

  /** The number of attempts queued for the next frame. */
  get queued(): number {
    return this.#queue.length;
  }

  /** The attempts that are queued or unanswered, oldest first. */
  get attempts(): CallAttempt[] {
    const unanswered = this.#unanswered.entries().map(([, attempt]) => attempt);
    return [...unanswered, ...this.#small.attempts, ...this.#large.attempts, ...this.#queue].sort(
      (a, b) => a.id - b.id,
    );
  }

  /** How long attempts wait for room in their stream, because the link, the node or this process is slow. */
  get sendDelayMs(): number {
    const sentMs = Math.min(this.#small.oldestSentMs, this.#large.oldestSentMs);
    return sentMs === Infinity ? 0 : this.deps.clock.monotonicMs() - sentMs;
  }

  /** Queues the attempt for the next frame. */
  send(attempt: CallAttempt): void {
    attempt.id = this.#nextId;
    this.#nextId += 1;
    if (this.#queue.push(attempt) === 1) this.deps.linger.whenDue(this.#flush);
    this.deps.linger.joined();
  }

  forget(attempt: CallAttempt): void {
    if (this.#unanswered.get(attempt.id) === attempt) this.#unanswered.delete(attempt.id);
    this.#closeIfIdle();
  }

  close(reason: Error): void {
    if (this.#hasEnded()) return;
    this.closed(reason);
    this.#pipe?.close();
  }

  resolving(): void {
    this.#neededDnsLookup = true;
    this.#connectTimer?.cancel();
  }

  resolved(): void {
    if (this.#phase === 'opening') this.#startConnectTimer();
  }

  draining(): void {
    this.#wantsDrain = true;
    if (this.#phase === 'open') this.owner.draining();
  }

  opened(hello: Hello): void {
    if (this.#phase !== 'opening') return;
    this.#phase = 'open';
    this.#connectTimer?.cancel();
    const exchange = this.#measureRoundTrip(this.#startedAtMs, hello.clock);
    this.#staleCheck = new StaleConnectionDetector(this.deps.clock);
    this.#staleTimeoutMs = Math.max(STALE_TIMEOUT_MIN_MS, 2 * (exchange.receivedMs - exchange.sentMs));
    this.owner.opened(hello, exchange);
    if (this.#wantsDrain) this.draining();
  }

  changed(hello: Hello): void {
    this.#recordActivity();
    if (this.#phase === 'open') this.owner.changed(hello);
  }

  replied(batch: readonly PipeReply[], clock: Micros, decodeMs = 0): void {
    if (this.#phase !== 'open') return;
    const startedMs = this.deps.clock.monotonicMs() - decodeMs;
    this.#recordActivity();
    this.owner.heard(batch);
    this.#sampleClock(batch, clock);
    for (const { id, reply } of batch) {
      const attempt = this.#unanswered.get(id);
      if (attempt === undefined) continue;
      this.#unanswered.delete(id);
      this.deps.sink.replied(attempt, reply);
    }
    this.deps.processLoad.handledReplies(this.deps.clock.monotonicMs() - startedMs);
    this.#closeIfIdle();
  }

  uploaded(): void {
    if (this.#hasBacklog) this.#upload(this.deps.clock.monotonicMs());
  }

  progressed(): void {
    this.#recordActivity();
    this.owner.progressed();
  }

  reported(report: LoadReport, lastReceivedId: number): void {
    this.#recordActivity();
    this.owner.reported(report, lastReceivedId);
  }

  echoed(_ids?: readonly number[], clock?: Micros, lagMs?: number): void {
    const sentMs = this.#pingsSentMs.shift();
    if (sentMs !== undefined && lagMs !== undefined && !this.#isPingQueued)
      this.owner.measuredLink(Math.max(0, this.deps.clock.monotonicMs() - sentMs - lagMs));
    if (this.#pingsSentMs.length === 0) this.#staleCheck?.confirm();
    if (sentMs !== undefined && clock !== undefined && this.#phase === 'open')
      this.owner.onRoundTrip(this.#measureRoundTrip(sentMs, clock));
    this.#recordActivity();
  }

  closed(reason: Error): void {
    if (this.#hasEnded()) return;
    this.#phase = 'closed';
    this.#connectTimer?.cancel();
    // Check for a pause of this process here too, because the connection may be reset before the next heartbeat detects
    // the pause.
    this.#staleCheck?.detectPause();
    const wasStale = this.#staleCheck?.isStale === true;
    this.owner.closed(reason);
    const unsent = this.#small.clear().concat(this.#large.clear(), this.#queue);
    const unanswered = this.#unanswered.entries();
    this.#queue = [];
    this.#unanswered.clear();
    for (const attempt of unsent) this.deps.sink.lost(attempt, false, reason, wasStale);
    for (const [, attempt] of unanswered) this.deps.sink.lost(attempt, true, reason, wasStale);
  }

  readonly #flush = (): void => {
    if (this.#phase !== 'open' || this.#pipe === undefined) return;
    const queue = this.#queue;
    this.#queue = [];
    const nowMs = this.deps.clock.monotonicMs();
    // Skip queued requests whose call has timed out, or was completed by a late reply to an earlier attempt.
    const batch = queue.filter((attempt) => isCallInFlight(attempt) && nowMs < attempt.call.sendByMs);
    if (batch.length > 0) this.#transmit(batch, nowMs);
    if (batch.length === queue.length) return;
    // Select them first, because failing one call can move the time limit of the others, which have no timer yet.
    for (const attempt of queue.filter(({ call }) => nowMs >= call.sendByMs)) this.deps.sink.expired(attempt);
    this.#closeIfIdle();
  };

  #startConnectTimer(): void {
    const { clock } = this.deps;
    this.#startedAtMs = clock.monotonicMs();
    this.#connectTimer = setConnectTimer(clock, this.#timeoutMs, () => {
      if (this.#phase === 'opening') this.close(new Error(`the node did not answer within ${this.#timeoutMs} ms`));
    });
  }

  #closeIfIdle(): void {
    if (this.#closesWhenIdle && this.#queue.length === 0 && !this.#hasBacklog && this.#unanswered.size === 0)
      this.close(new Error('the connection was drained'));
  }

  #transmit(batch: readonly CallAttempt[], sentMs: number): void {
    let largeBytes = 0;
    for (const attempt of batch) {
      const isLarge = attempt.call.payloadBytes > LARGE_VALUE_BYTES;
      if (isLarge) largeBytes += attempt.call.payloadBytes;
      attempt.sentMs = sentMs;
      (isLarge && isLargeRequest(attempt.request) ? this.#large : this.#small).add(attempt);
      this.deps.sink.sent(attempt, batch.length, isLarge ? largeBytes : 0);
    }
    this.#upload(sentMs);
  }

  /** Gives each stream as many waiting attempts as it has room for. */
  #upload(nowMs: number): void {
    const [pipe, { sink }] = [this.#pipe!, this.deps];
    const [batch, discarded]: [CallAttempt[], CallAttempt[]] = [[], []];
    this.#small.take(pipe.queuedBytesOf?.(false) ?? -Infinity, nowMs, batch, discarded);
    this.#large.take(pipe.queuedBytesOf?.(true) ?? -Infinity, nowMs, batch, discarded);
    for (const attempt of batch) {
      this.#unanswered.add(attempt.id, attempt);
      sink.uploading(attempt, nowMs);
    }
    try {
      if (batch.length > 0) pipe.send(batch);
      this.#congested = this.#isCongested();
    } catch (error) {
      this.close(error as Error);
    }
    for (const attempt of discarded) sink.expired(attempt);
    this.#closeIfIdle();
  }

  get #hasBacklog(): boolean {
    return this.#small.oldestSentMs < Infinity || this.#large.oldestSentMs < Infinity;
  }

  get #queuedBytes(): number {
    return (this.#pipe?.queuedBytes ?? 0) + this.#small.bytes + this.#large.bytes;
  }

  /**
   * Samples the node's clock offset. Uses the round trip of the batch's last reply, which batching delayed the least.
   */
  #sampleClock(batch: readonly PipeReply[], clock: Micros): void {
    const attempt = this.#unanswered.get(batch[batch.length - 1]?.id ?? 0);
    if (attempt === undefined) return;
    this.owner.onRoundTrip(this.#measureRoundTrip(attempt.sentMs, clock));
  }

  #measureRoundTrip(sentMs: number, clock: Micros): ClockRoundTrip {
    const local = this.deps.clock;
    return { sentMs, receivedMs: local.monotonicMs(), wallClock: local.physicalMicros(), clock };
  }

  #recordActivity(): void {
    if (this.#livenessTracker.heard() && this.#phase === 'open') this.owner.responsiveAgain();
  }

  #isCongested(): boolean {
    return this.#queuedBytes > LINK_QUEUE_BYTES_MAX;
  }

  #hasEnded(): boolean {
    return this.#phase === 'closed';
  }
}

function isCallInFlight({ call }: CallAttempt): boolean {
  return call.phase === 'inFlight';
}
