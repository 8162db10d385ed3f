/**
 * Admits the requests of clients by queueing delay, with one flow per connection and kind of work.
 * Replication, heartbeats, forwarded requests and the steps of admitted requests never wait here. See
 * docs/internals/architecture.md, "Overload".
 */
import { AdaptiveLimit } from '../../core/limits/adaptive-limit.js';
import { Flow, type Work } from '../../core/limits/flow.js';
import { LockContention } from '../../core/limits/lock-contention.js';
import { timeReserveMs } from '../../core/limits/time-reserve.js';
import type { WorkKind } from '../../core/limits/work-cost.js';
import { WorkQueue, type WorkOwner } from '../../core/limits/work-queue.js';
import * as refusals from '../../core/requests/refusals.js';
import { isRangeRequest, sizeOf, type ErrorReply, type Reply, type Request } from '../../core/requests/request.js';
import type { Timer } from '../../ports/clock.js';
import type { LoadReport } from '../../ports/kv.js';
import type { AdmissionContext } from './context.js';
import type { TransactionGate } from '../members/transaction-gate.js';
import type { RequestSource } from '../requests/request-check.js';
import { LimitFloor } from './limit-floor.js';
import type { Admission } from './load-shedding.js';
import { costOf, itemsOf, kindOf, maintainsLock, stepsOf } from './request-cost.js';

type Done = (reply: Reply) => void;
/**
 * Property 3: each has its own limit, because it waits for something that the others do not need. Property 4: other
 * commits share the limit of writes, because with separate limits, one kind could starve the other.
 */
type QueueName = 'read' | 'write' | 'contended';
type FlowName = WorkKind | 'lock' | 'contended';

interface LimitedQueue {
  readonly queue: WorkQueue<ClientRequest>;
  readonly limit: AdaptiveLimit;
}

/** Property 2: a node is efficient only if this much work shares its frames and disk syncs. */
const LIMIT_MIN = 64;
/** Property 4: the limit keeps the queueing in each step of a request near this target. */
const STEP_TARGET_MS = 50;
/**
 * Property 2: a request must finish in a small share of the time that it has left. Property 1: on a node with time to
 * spare, the latency is not queueing in the event loop, and may be as long as the reserve of a waiting request allows.
 */
const TARGET_SHARE = { busy: 1 / 8, spare: 1 / 3 };
/** Property 2: this many requests of any size may run at once, so that one is replicated while another is written. */
const REQUESTS_MIN = 4;
/** Property 2: how often waiting requests are checked, and their clients are told the delay. */
const TICK_MS = 50;
/** The period over which the longest wait is remembered, for a metric and for property 2. */
const METRIC_PERIOD_MS = 1_000;

class ClientFlow extends Flow<ClientRequest> {
  readonly queue: WorkQueue<ClientRequest>;

  constructor({ queue, limit }: LimitedQueue) {
    super(limit);
    this.queue = queue;
  }
}

class Connection {
  /** A flow of their own lets lock renewals pass other writes, and writes pass commits that wait for a lock. */
  readonly flows = new Map<FlowName, ClientFlow>();
  requests = 0;
  /** The longest wait of a request that has left the queue since the last tick. */
  waitedMs = 0;
  reportedMs = 0;

  constructor(
    public source: RequestSource,
    public reportedAtMs: number,
  ) {}
}

class ClientRequest implements Work {
  readonly isLaterStep = false;
  readonly kind: WorkKind;
  readonly stepCount: number;
  cost: number;
  readonly deadlineMs: number;
  isWaiting = false;
  finishedBefore = 0;
  concurrency = 0;
  waitedMs = 0;
  /** Property 1: whether its latency includes the one-time wait until a new cluster has enabled transactions. */
  isHeld = false;

  constructor(
    public request: Request,
    readonly done: Done,
    readonly source: RequestSource,
    readonly connection: Connection,
    readonly flow: ClientFlow,
    readonly startedMs: number,
  ) {
    this.kind = kindOf(request);
    this.stepCount = stepsOf(request);
    this.cost = costOf(request);
    this.deadlineMs = startedMs + request.timeoutMs;
  }

  get bytes(): number {
    return isRangeRequest(this.request) ? 0 : sizeOf(this.request);
  }

  /** A read cannot end unknown, so it needs the margin only for its refusal to arrive in time. */
  isLate(nowMs: number): boolean {
    const [workMs, marginMs] = [2 * this.flow.serviceMsOf(this), timeReserveMs(this.request.timeoutMs, 0)];
    const leftMs = this.deadlineMs - nowMs;
    return this.kind === 'read' ? leftMs <= Math.max(workMs, marginMs) : leftMs < workMs + marginMs;
  }
}

interface ClientQueueDeps {
  readonly context: AdmissionContext;
  /** Whether an earlier process of this node has been a voter. */
  readonly hasRestarted: boolean;
  /** The node's memory budget, against which waiting requests count. */
  readonly admission: Admission;
  readonly gate: Pick<TransactionGate, 'blocks'>;
  readonly execute: (request: Request, done: Done, source: RequestSource) => void;
  readonly refuse: (request: Request, reply: ErrorReply, source: RequestSource, done: Done) => void;
}

export class ClientQueue implements WorkOwner<ClientRequest> {
  readonly #queues: Record<QueueName, LimitedQueue>;
  readonly #connections = new Map<string, Connection>();
  readonly #contention = new LockContention();
  readonly #floor: LimitFloor;
  #timer: Timer | undefined;
  #tickDueAtMs = 0;
  #lagMs = 0;
  #activeMs = 0;
  #lastWriteAtMs = -Infinity;
  #longestWait = { ms: 0, atMs: -Infinity };

  constructor(private readonly deps: ClientQueueDeps) {
    this.#floor = new LimitFloor(deps.context.links, deps.hasRestarted);
    const create = (): LimitedQueue => ({
      queue: new WorkQueue(deps.context.clock, this),
      limit: new AdaptiveLimit({ initial: LIMIT_MIN, min: LIMIT_MIN }, this.#floor.scale),
    });
    this.#queues = { read: create(), write: create(), contended: create() };
  }

  /** The longest time that a request has waited lately. */
  get delayMs(): number {
    const { ms, atMs } = this.#longestWait;
    return this.#nowMs - atMs <= METRIC_PERIOD_MS ? ms : 0;
  }

  submit(request: Request, done: Done, source: RequestSource): void {
    const nowMs = this.#nowMs;
    let connection = this.#connections.get(source.connection);
    if (connection === undefined)
      this.#connections.set(source.connection, (connection = new Connection(source, nowMs)));
    connection.source = source;
    connection.requests += 1;
    const items = itemsOf(request);
    const isContended = items !== undefined && this.#contention.started(items);
    const name = isContended ? 'contended' : maintainsLock(request) ? 'lock' : kindOf(request);
    const flow = this.#flowOf(connection, name);
    const { queue, limit } = flow;
    if (source.onLoad !== undefined || limit.inFlightCost >= limit.value) this.#startTimer();
    const item = new ClientRequest(request, done, source, connection, flow, nowMs);
    // The time in service of earlier work says nothing about the next.
    if (limit.activeFlows === 0) limit.stepMs = 0;
    // A write that has waited in its client can arrive with less time than a busy node needs.
    const mayEndUnknown = name !== 'read' && name !== 'lock' && this.delayMs > 0 && limit.stepMs > 0;
    if (mayEndUnknown && item.isLate(nowMs)) return this.#refuse(item, refusals.queuedTooLong(0));
    if (queue.tryStart(item, flow)) return;
    const full = this.deps.admission.take(item.bytes, source.connection);
    if (full !== undefined) return this.#refuse(item, refusals.overloaded(full));
    queue.enqueue(item, flow);
  }

  mayStart(item: ClientRequest, fits: boolean): boolean {
    return fits || item.flow.queue.inFlightCount < REQUESTS_MIN;
  }

  resume(item: ClientRequest, nowMs: number): boolean {
    this.#endWait(item, nowMs);
    const refusal = item.isLate(nowMs) ? 'late' : item.flow.refusalOf(item, nowMs);
    // Property 2: only the queue that holds the backlog refuses early. Otherwise the client refills this one at once.
    if (refusal === 'late' || (refusal === 'overloaded' && item.source.onLoad === undefined)) {
      this.#refuse(item, refusals.queuedTooLong(item.waitedMs));
      return false;
    }
    item.request = { ...item.request, timeoutMs: Math.ceil(item.deadlineMs - nowMs) };
    return true;
  }

  start(item: ClientRequest): void {
    const { request } = item;
    item.isHeld = this.deps.gate.blocks(item);
    if (request.kind === 'mutate') this.#floor.writeStarted((TARGET_SHARE.busy * request.timeoutMs) / item.stepCount);
    // The release is deferred, because other requests must not start inside a step of this one.
    const onWait = (): void => this.deps.context.clock.defer(() => item.flow.queue.release(item, item.flow));
    // Copy field by field: a spread that adds a field creates a new hidden class for each request.
    const { origin, connection, keepsOperationIds, onLoad } = item.source;
    const source: RequestSource = { origin, connection, keepsOperationIds, onLoad, onWait, waitedMs: item.waitedMs };
    this.deps.execute(request, (reply) => this.#finish(item, reply), source);
  }

  get #nowMs(): number {
    return this.deps.context.clock.monotonicMs();
  }

  #flowOf({ flows }: Connection, name: FlowName): ClientFlow {
    if (!flows.has(name))
      flows.set(name, new ClientFlow(this.#queues[name === 'read' || name === 'contended' ? name : 'write']));
    return flows.get(name)!;
  }

  #finish(item: ClientRequest, reply: Reply): void {
    const nowMs = this.#nowMs;
    const steps = item.stepCount;
    const latencyMs = nowMs - item.startedMs - item.waitedMs;
    const { timeoutMs } = item.request;
    // Property 2: a busy event loop delays new requests by its lag, even if this one has ended within one iteration.
    const lagMs = this.#floor.hasTimeToSpare ? 0 : this.#lagMs;
    const queuedMs = Math.max(lagMs, latencyMs - steps * this.#floor.roundTripMs);
    const targetMs = this.#floor.hasTimeToSpare
      ? TARGET_SHARE.spare * timeoutMs
      : Math.min(steps * STEP_TARGET_MS, TARGET_SHARE.busy * timeoutMs);
    const hasFailed = reply.kind === 'error' && reply.error.code !== 'CONDITION_FAILED';
    if (!hasFailed && item.request.kind === 'mutate') this.#lastWriteAtMs = nowMs;
    this.#leave(item);
    item.done(reply);
    const sample = item.isHeld ? undefined : { latencyMs, queuedMs, targetMs, stepMs: latencyMs / steps };
    item.flow.queue.finish(item, item.flow, sample);
  }

  #endWait(item: ClientRequest, nowMs: number): void {
    item.waitedMs = nowMs - item.startedMs;
    this.deps.admission.release(item.bytes, item.source.connection);
    item.connection.waitedMs = Math.max(item.connection.waitedMs, item.waitedMs);
  }

  #refuse(item: ClientRequest, reply: ErrorReply): void {
    this.#leave(item);
    this.deps.refuse(item.request, reply, item.source, item.done);
  }

  #leave({ connection, request }: ClientRequest): void {
    const items = itemsOf(request);
    if (items !== undefined) this.#contention.ended(items);
    connection.requests -= 1;
    if (connection.requests === 0 && this.#timer === undefined) this.#connections.delete(connection.source.connection);
  }

  /** Refuses the requests whose turn has not come in time. Returns the longest wait of the others. */
  #refuseExpired(flow: Flow<ClientRequest>, nowMs: number): number {
    if (flow.waitingCount === 0) return 0;
    for (const item of flow.waiting) {
      if (!item.isWaiting || !item.isLate(nowMs)) continue;
      item.flow.queue.remove(item, flow);
      this.#endWait(item, nowMs);
      this.#refuse(item, refusals.queuedTooLong(item.waitedMs));
    }
    return nowMs - (flow.first?.startedMs ?? nowMs);
  }

  #startTimer(): void {
    if (this.#timer !== undefined) return;
    this.#tickDueAtMs = this.#nowMs + TICK_MS;
    this.#activeMs = this.deps.context.clock.activeMs?.() ?? 0;
    this.#timer = this.deps.context.clock.setTimer(TICK_MS, this.#tick);
    this.#floor.measureDistance();
    const { read, write, contended } = this.#queues;
    for (const { limit } of [write, contended]) limit.setScale(this.#floor.scale);
    // Property 3: the floor falls to keep writes from ending unknown, which a read cannot. Reads would only wait longer.
    read.limit.setScale(Math.max(1, this.#floor.scale));
  }

  readonly #tick = (): void => {
    const nowMs = this.#nowMs;
    const lagMs = nowMs - this.#tickDueAtMs;
    const hasWritten = nowMs - this.#lastWriteAtMs < 2 * TICK_MS;
    const isWriting = hasWritten || lagMs > TICK_MS || this.deps.context.intents.hasWaiters;
    for (const [name, connection] of this.#connections) {
      const waitsMs = [...connection.flows.values()].map((flow) => this.#refuseExpired(flow, nowMs));
      const queuedMs = Math.max(connection.waitedMs, ...waitsMs);
      connection.waitedMs = 0;
      if (queuedMs >= this.delayMs) this.#longestWait = { ms: queuedMs, atMs: nowMs };
      this.#report(connection, { queuedMs: Math.floor(queuedMs), isWriting }, nowMs);
      if (connection.requests === 0 && connection.reportedMs === 0) this.#connections.delete(name);
    }
    const activeMs = (this.deps.context.clock.activeMs?.() ?? 0) - this.#activeMs;
    const queues = Object.values(this.#queues);
    const isQueued = queues.some(({ queue }) => queue.waitingCount > 0);
    const isHigh = queues.some(({ limit }) => 4 * limit.inFlightCost > LIMIT_MIN * this.#floor.scale);
    this.#floor.adapt(lagMs, activeMs / (TICK_MS + lagMs), isQueued ? 'queued' : isHigh ? 'high' : 'low');
    this.#timer = undefined;
    this.#lagMs = this.#connections.size === 0 ? 0 : lagMs;
    if (this.#connections.size === 0) return;
    this.#startTimer();
    for (const { queue } of queues) queue.admit();
  };

  /** Reports each change of the delay, and at every other tick that the node is still working on a request. */
  #report(connection: Connection, report: LoadReport, nowMs: number): void {
    const isDue = connection.requests > 0 && nowMs - connection.reportedAtMs >= 2 * TICK_MS;
    if (!isDue && report.queuedMs === connection.reportedMs) return;
    connection.reportedAtMs = nowMs;
    connection.reportedMs = report.queuedMs;
    connection.source.onLoad?.(report);
  }
}
