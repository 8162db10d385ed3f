/**
 * Admits the requests of clients by queueing delay, with one flow per connection. Replication, heartbeats, forwarded
 * requests and the steps of admitted requests never wait here. See docs/internals/architecture.md, "Overload".
 */
import { Flow, type Work } from '../../core/limits/flow.js';
import { WorkQueue, type WorkOwner } from '../../core/limits/work-queue.js';
import * as refusals from '../../core/requests/refusals.js';
import { isRangeRequest, sizeOf, type ErrorReply, type Reply, type Request } from '../../core/requests/request.js';
import type { Timer } from '../../ports/clock.js';
import type { LoadReport } from '../../ports/kv.js';
import type { AdmissionContext } from './context.js';
import type { RequestSource } from '../requests/request-check.js';
import { LimitFloor } from './limit-floor.js';
import type { Admission } from './load-shedding.js';
import { baseLatencyMs, costOf, mayBeUrgent } from './request-cost.js';

type Done = (reply: Reply) => void;

/** The limit keeps a request's time in service, beyond its base latency, near the target. */
const LIMIT = { initial: 64, min: 64, targetMs: 125 };
/** This many requests of any size may run at once, so that one can be replicated while another is written. */
const REQUESTS_MIN = 4;
/** How often waiting requests are checked, and their clients are told the delay. */
const TICK_MS = 50;
/** How often a client whose requests do not wait is told that the node is working. */
const REPORT_INTERVAL_MS = 100;
/** A request that has waited starts only with this much time left, or half of its timeout. */
const SERVICE_RESERVE_MS = 1_000;
/**
 * It also needs this multiple of the recent time in service. After a deep queue or slow start, that time is
 * likely to rise, so the queueing within it counts twice, up to the request's own wait.
 */
const SERVICE_TIME_FACTOR = 2;
/** During slow start, the time in service is averaged over at most this many requests. */
const SLOW_START_SAMPLES = 4;
/** Lasting overload is shed once a request has waited for this share of its timeout. An SDK slows down well before. */
const OVERDUE_SHARE = 0.4;
/** A deep queue shows overload. A slow node serves all of a shorter one, but needs large batches to do so. */
const DEEP_QUEUE = { requests: 256, memoryMs: 5_000 };
/**
 * A connection with few requests and a small share of the heaviest one's arrivals is not asked to slow down. Such
 * connections may together exceed the limit by `extraCost`.
 */
const LIGHT_CONNECTION = { requests: 16, share: 1 / 8, extraCost: 48 };
const ARRIVALS_DECAY = 0.95;
/** The period over which the longest wait is reported as a metric. */
const METRIC_PERIOD_MS = 1_000;

class Connection {
  readonly ordinary = new Flow<ClientRequest>();
  /** A flow of its own lets these requests pass the connection's backlog. */
  readonly urgent = new Flow<ClientRequest>();
  requests = 0;
  /** The work that has arrived lately. It decays with each tick. */
  arrivedCost = 0;
  /** The longest wait of a request that has left the queue since the last tick. */
  waitedMs = 0;
  reportedMs = 0;

  constructor(
    public source: RequestSource,
    public reportedAtMs: number,
  ) {}
}

class ClientRequest implements Work {
  isWaiting = false;
  concurrency = 0;
  waitedMs = 0;
  readonly cost: number;
  readonly flow: Flow<ClientRequest>;
  readonly latestStartMs: number;

  /** @param sinceMs - when the request arrived, and later when it started */
  constructor(
    public request: Request,
    readonly done: Done,
    readonly source: RequestSource,
    readonly connection: Connection,
    public sinceMs: number,
  ) {
    this.cost = costOf(request);
    this.flow = mayBeUrgent(request) ? connection.urgent : connection.ordinary;
    this.latestStartMs = sinceMs + Math.max(request.timeoutMs / 2, request.timeoutMs - SERVICE_RESERVE_MS);
  }

  get bytes(): number {
    return isRangeRequest(this.request) ? 0 : sizeOf(this.request);
  }
}

interface ClientQueueDeps {
  readonly context: AdmissionContext;
  /** Whether an earlier process of this node has been a voter. */
  readonly hasRestarted: boolean;
  /** The node's memory budget, against which waiting requests count. */
  readonly admission: Admission;
  readonly execute: (request: Request, done: Done, source: RequestSource, waitedMs: number) => void;
  readonly refuse: (request: Request, reply: ErrorReply, source: RequestSource, done: Done) => void;
}

export class ClientQueue implements WorkOwner<ClientRequest> {
  readonly #queue: WorkQueue<ClientRequest>;
  readonly #connections = new Map<string, Connection>();
  #timer: Timer | undefined;
  #tickDueAtMs = 0;
  readonly #floor: LimitFloor;
  #roundTripAtMs = -Infinity;
  /** A moving average over about as many requests as are in flight. It starts again after as long an idle time. */
  #serviceMs = 0;
  #lastFinishAtMs = -Infinity;
  #cautiousUntilMs = -Infinity;
  #heaviestCost = 0;
  #lastWriteAtMs = -Infinity;
  #longestWait = { ms: 0, atMs: -Infinity };

  constructor(private readonly deps: ClientQueueDeps) {
    this.#queue = new WorkQueue(LIMIT, deps.context.clock, this);
    this.#floor = new LimitFloor(deps.context.links, deps.hasRestarted);
  }

  /** The longest time that a request has waited lately. */
  get delayMs(): number {
    const { ms, atMs } = this.#longestWait;
    return this.#nowMs - atMs <= METRIC_PERIOD_MS ? ms : 0;
  }

  submit(request: Request, done: Done, source: RequestSource): void {
    const nowMs = this.#nowMs;
    if (nowMs - this.#roundTripAtMs > REPORT_INTERVAL_MS) this.#measureDistance(nowMs);
    if (this.#queue.inFlightCount === 0 && nowMs - this.#lastFinishAtMs > this.#serviceMs) this.#serviceMs = 0;
    let connection = this.#connections.get(source.connection);
    if (connection === undefined)
      this.#connections.set(source.connection, (connection = new Connection(source, nowMs)));
    connection.source = source;
    connection.requests += 1;
    if (source.onLoad !== undefined) this.#startTimer();
    const item = new ClientRequest(request, done, source, connection, nowMs);
    connection.arrivedCost += item.cost;
    if (this.#queue.tryStart(item, item.flow)) return;
    const full = this.deps.admission.take(item.bytes, source.connection);
    if (full !== undefined) return this.#refuse(item, refusals.overloaded(full));
    this.#queue.enqueue(item, item.flow);
    if (this.#queue.waitingCount > DEEP_QUEUE.requests || this.#floor.isStarting)
      this.#cautiousUntilMs = nowMs + DEEP_QUEUE.memoryMs;
    this.#startTimer();
  }

  mayStart({ connection, cost }: ClientRequest, fits: boolean): boolean {
    const { inFlightCount, inFlightCost, limit } = this.#queue;
    if (fits || inFlightCount < REQUESTS_MIN) return true;
    const hasExtraRoom = !this.#floor.isStarting && inFlightCost + cost <= limit.value + LIGHT_CONNECTION.extraCost;
    return hasExtraRoom && this.#isLight(connection);
  }

  resume(item: ClientRequest, nowMs: number): boolean {
    const waitedMs = this.#endWait(item, nowMs);
    const leftMs = item.request.timeoutMs - waitedMs;
    const baseMs = baseLatencyMs(item.request, this.#floor.roundTripMs);
    const isCautious = nowMs < this.#cautiousUntilMs;
    const queuedMs = isCautious ? Math.min(waitedMs, Math.max(0, this.#serviceMs - baseMs)) : 0;
    // A late read leaves no outcome unknown, so it needs the margin only if many others could use its turn.
    const needsMargin = item.request.kind !== 'get' || this.#queue.waitingCount > DEEP_QUEUE.requests;
    const neededMs = needsMargin ? SERVICE_TIME_FACTOR * (this.#serviceMs + queuedMs) : this.#serviceMs;
    if (nowMs >= item.latestStartMs || leftMs < neededMs) {
      this.#refuse(item, refusals.queuedTooLong(waitedMs));
      return false;
    }
    item.request = { ...item.request, timeoutMs: Math.ceil(leftMs) };
    item.sinceMs = nowMs;
    item.waitedMs = waitedMs;
    return true;
  }

  start(item: ClientRequest): void {
    this.deps.execute(item.request, (reply) => this.#finish(item, reply), item.source, item.waitedMs);
  }

  isOverdue({ sinceMs, request }: ClientRequest, nowMs: number): boolean {
    return nowMs - sinceMs >= OVERDUE_SHARE * request.timeoutMs;
  }

  shed(item: ClientRequest): void {
    this.#refuse(item, refusals.queuedTooLong(this.#endWait(item, this.#nowMs)));
  }

  get #nowMs(): number {
    return this.deps.context.clock.monotonicMs();
  }

  #isLight({ requests, arrivedCost }: Connection): boolean {
    return requests <= LIGHT_CONNECTION.requests && arrivedCost < LIGHT_CONNECTION.share * this.#heaviestCost;
  }

  #finish(item: ClientRequest, reply: Reply): void {
    const nowMs = this.#nowMs;
    const latencyMs = nowMs - item.sinceMs;
    const queuedMs = latencyMs - baseLatencyMs(item.request, this.#floor.roundTripMs);
    const hasFailed = reply.kind === 'error' && reply.error.code !== 'CONDITION_FAILED';
    if (!hasFailed && item.request.kind === 'mutate') this.#lastWriteAtMs = nowMs;
    this.#leave(item);
    item.done(reply);
    // A quick refusal is no evidence of spare capacity.
    const isSample = item.cost > 0 && (!hasFailed || queuedMs > LIMIT.targetMs);
    if (!hasFailed && isSample) {
      const samples = this.#floor.isStarting ? SLOW_START_SAMPLES : Infinity;
      this.#serviceMs += (latencyMs - this.#serviceMs) / Math.min(samples, this.#queue.inFlightCount);
      this.#floor.finished(item.cost);
    }
    this.#lastFinishAtMs = nowMs;
    this.#queue.finish(item, item.flow, nowMs, isSample ? { latencyMs, queuedMs } : undefined);
  }

  /** Returns how long the request waited. */
  #endWait({ bytes, source, connection, sinceMs }: ClientRequest, nowMs: number): number {
    const waitedMs = nowMs - sinceMs;
    this.deps.admission.release(bytes, source.connection);
    connection.waitedMs = Math.max(connection.waitedMs, waitedMs);
    return waitedMs;
  }

  #refuse(item: ClientRequest, reply: ErrorReply): void {
    this.#leave(item);
    this.deps.refuse(item.request, reply, item.source, item.done);
  }

  #leave({ connection }: ClientRequest): void {
    connection.requests -= 1;
    if (connection.requests === 0 && this.#timer === undefined) this.#connections.delete(connection.source.connection);
  }

  #refuseExpired(nowMs: number): void {
    if (this.#queue.waitingCount === 0) return;
    for (const { ordinary, urgent } of this.#connections.values())
      for (const item of [...urgent.waiting, ...ordinary.waiting]) {
        if (!item.isWaiting || nowMs < item.latestStartMs) continue;
        this.#queue.remove(item, item.flow);
        this.shed(item);
      }
  }

  #measureDistance(nowMs: number): void {
    this.#roundTripAtMs = nowMs;
    this.#floor.measureDistance();
    this.#queue.limit.setScale(this.#floor.scale);
  }

  #adaptFloor(lagMs: number): void {
    const { waitingCount, inFlightCost, limit } = this.#queue;
    const load = waitingCount > 0 ? 'queued' : inFlightCost > limit.initial / 4 ? 'high' : 'low';
    if (this.#connections.size === 0) this.#floor.reset();
    else this.#floor.adapt(lagMs, load, this.#nowMs < this.#cautiousUntilMs);
    limit.setScale(this.#floor.scale);
    this.#queue.admit();
  }

  #startTimer(): void {
    if (this.#timer !== undefined) return;
    this.#tickDueAtMs = this.#nowMs + TICK_MS;
    this.#timer = this.deps.context.clock.setTimer(TICK_MS, this.#tick);
  }

  readonly #tick = (): void => {
    const nowMs = this.#nowMs;
    this.#refuseExpired(nowMs);
    const lagMs = nowMs - this.#tickDueAtMs;
    const hasWritten = nowMs - this.#lastWriteAtMs < REPORT_INTERVAL_MS;
    const isWriting = hasWritten || lagMs > TICK_MS || this.deps.context.intents.hasWaiters;
    this.#heaviestCost = 0;
    for (const one of this.#connections.values())
      this.#heaviestCost = Math.max(this.#heaviestCost, (one.arrivedCost *= ARRIVALS_DECAY));
    for (const [name, connection] of this.#connections) {
      const queuedMs = Math.max(connection.waitedMs, nowMs - (connection.ordinary.first?.sinceMs ?? nowMs));
      connection.waitedMs = 0;
      if (queuedMs >= this.delayMs) this.#longestWait = { ms: queuedMs, atMs: nowMs };
      const reportedMs = this.#isLight(connection)
        ? 0
        : Math.floor(Math.max(queuedMs, this.#expectedWaitMs(connection)));
      this.#report(connection, { queuedMs: reportedMs, isWriting }, nowMs);
      if (connection.requests === 0 && connection.reportedMs === 0) this.#connections.delete(name);
    }
    this.#adaptFloor(lagMs);
    this.#timer = undefined;
    if (this.#connections.size > 0) this.#startTimer();
  };

  /** Estimates the wait of the newest request by Little's law. It shows a spike long before the oldest request does. */
  #expectedWaitMs({ ordinary }: Connection): number {
    const fairShare = this.#queue.inFlightCost / this.#connections.size;
    return (this.#serviceMs * ordinary.waitingCost) / Math.max(1, ordinary.inFlightCost, fairShare);
  }

  #report(connection: Connection, report: LoadReport, nowMs: number): void {
    const isDue = connection.requests > 0 && nowMs - connection.reportedAtMs >= REPORT_INTERVAL_MS;
    if (!isDue && report.queuedMs === connection.reportedMs) return;
    connection.reportedAtMs = nowMs;
    connection.reportedMs = report.queuedMs;
    connection.source.onLoad?.(report);
  }
}
