/** Reports the start and end of each call to the client's metrics and to the `onCall` hook. */
import type { Events } from '../events.js';
import { parseAddress } from '../../core/cluster-file/address.js';
import type { ErrorCode, FulcrumError } from '../../core/errors.js';
import { LatencyCounts } from '../../core/live/latency-counts.js';
import type { Level } from '../../core/level.js';
import { CALL_CLASSES, type Call, type CallClass } from '../call.js';
import type { CallMetrics, ClientMetrics, LatencySummary, NodeMetrics } from '../metrics.js';
import type { Reply } from '../../core/requests/request.js';
import type { AsyncContexts } from '../../ports/async-contexts.js';
import type { Clock } from '../../ports/clock.js';
import type { Attributes, CallEnd, CallHook, CallStart } from '../telemetry.js';

export interface ObserverOptions {
  /** Whether to record call counts and latencies. */
  readonly metrics: boolean;
  readonly onCall: CallHook | undefined;
}

export interface ObserverDeps {
  readonly clock: Clock;
  readonly contexts: AsyncContexts;
}

export class Observers {
  readonly meters = new ClientCounters();
  readonly #isMetricsEnabled: boolean;
  readonly #hook: CallHook | undefined;
  /** A cache with one entry per combination of operation and level. */
  readonly #spanTemplates: SpanTemplate[] = [];

  constructor(
    { metrics, onCall }: ObserverOptions,
    private readonly deps: ObserverDeps,
    private readonly clusterName: () => string | undefined,
  ) {
    this.#isMetricsEnabled = metrics;
    this.#hook = onCall;
  }

  retried(events: Events, call: Call, reason: FulcrumError, pauseMs: number): void {
    this.meters.retries += 1;
    if (!events.isHeard) return;
    const node = call.last?.channel.name;
    events.emit({ kind: 'retry', operation: call.title, node, attempt: call.tries, pauseMs, reason });
  }

  hedged(events: Events, call: Call, node: string, afterMs: number): void {
    this.meters.hedges += 1;
    if (events.isHeard) events.emit({ kind: 'hedge', operation: call.title, node, afterMs });
  }

  started(call: Call, nowMs: number): void {
    call.startedMs = nowMs;
    if (this.#hook === undefined) return;
    call.context = this.deps.contexts.current();
    try {
      call.observer = this.#hook(this.#buildStartEvent(call)) ?? null;
    } catch (error) {
      this.#rethrowAsync(error);
    }
  }

  ended(call: Call, error: FulcrumError | undefined, nowMs: number): void {
    if (this.#isMetricsEnabled) this.meters.ended(call, error, nowMs);
    const { observer } = call;
    if (observer === null) return;
    call.observer = null;
    try {
      call.context!.run(() => observer(new CallEndEvent(call, error, nowMs - call.startedMs)));
    } catch (thrown) {
      this.#rethrowAsync(thrown);
    }
  }

  #buildStartEvent({ operation, level, reportedKey: key }: Call): CallStart {
    const cluster = this.clusterName();
    let kind = this.#spanTemplates.find(
      (one) => one.operation === operation && one.level === level && one.cluster === cluster,
    );
    if (kind === undefined) this.#spanTemplates.push((kind = new SpanTemplate(operation, level, cluster)));
    return { name: kind.name, key, attributes: kind.attributes };
  }

  #rethrowAsync(error: unknown): void {
    this.deps.clock.defer(() => {
      throw error;
    });
  }
}

/**
 * Delivers a reply in the caller's async context. The reply handler may start another call, as batches do, and that
 * call must inherit the context.
 */
export function deliverReply(call: Call, reply: Reply): boolean {
  return call.context === null ? call.answer(reply) : call.context.run(call.answer.bind(call, reply));
}

/** Like {@link deliverReply}, for an error. */
export function deliverError(call: Call, error: FulcrumError): void {
  if (call.context === null) call.fail(error);
  else call.context.run(call.fail.bind(call, error));
}

/** The span name and attributes shared by all calls with the same operation and level. */
class SpanTemplate {
  readonly name: string;
  readonly attributes: Attributes;

  constructor(
    readonly operation: string,
    readonly level: Level | null,
    readonly cluster: string | undefined,
  ) {
    this.name = `fulcrum ${operation}`;
    const attributes: Record<string, string> = { 'db.system.name': 'fulcrum', 'db.operation.name': operation };
    if (cluster !== undefined) attributes['db.namespace'] = cluster;
    if (level !== null) attributes['fulcrum.level'] = level;
    this.attributes = Object.freeze(attributes);
  }
}

/**
 * The outcome of a call, as passed to the `onCall` hook. Its tracing attributes are expensive, so they are built
 * lazily.
 */
class CallEndEvent implements CallEnd {
  constructor(
    private readonly call: Call,
    readonly error: FulcrumError | undefined,
    readonly durationMs: number,
  ) {}

  get attributes(): Attributes {
    const { tries, hedges, last } = this.call;
    const attributes: Record<string, string | number> = { 'fulcrum.attempts': tries, 'fulcrum.hedges': hedges };
    if (last !== null) attributes['fulcrum.node'] = last.channel.name;
    const server = parseAddress(last?.channel.address);
    if (server !== undefined) {
      attributes['server.address'] = server.host;
      attributes['server.port'] = server.port;
    }
    if (this.error !== undefined) attributes['error.type'] = this.error.code;
    return attributes;
  }
}

class CallClassStats {
  readonly failed = new Map<ErrorCode, number>();
  readonly latency = new LatencyCounts();
  maxMs = 0;

  record(latencyMs: number): void {
    this.latency.record(latencyMs);
    if (latencyMs > this.maxMs) this.maxMs = latencyMs;
  }
}

/** The client's counters. Recording a call takes a few additions and no allocation. */
class ClientCounters {
  attempts = 0;
  retries = 0;
  hedges = 0;
  hedgesWon = 0;
  readonly #statsByCallClass = CALL_CLASSES.map(() => new CallClassStats());

  ended(call: Call, error: FulcrumError | undefined, nowMs: number): void {
    const meter = this.#statsByCallClass[call.classIndex]!;
    if (error === undefined) meter.record(nowMs - call.startedMs);
    else meter.failed.set(error.code, (meter.failed.get(error.code) ?? 0) + 1);
  }

  calls(): CallMetrics[] {
    return this.#statsByCallClass.flatMap((meter, index) =>
      meter.latency.count + meter.failed.size > 0 ? [callMetrics(CALL_CLASSES[index]!, meter)] : [],
    );
  }
}

/** Builds the result of `client.metrics()`. `now` holds the admission queue's current counts. */
export function metricsOf(
  meters: ClientCounters,
  now: Pick<ClientMetrics, 'throttled' | 'inFlight' | 'waiting'>,
  nodes: readonly NodeMetrics[],
): ClientMetrics {
  const { attempts, retries, hedges, hedgesWon } = meters;
  const { throttled, inFlight, waiting } = now;
  return { calls: meters.calls(), attempts, retries, hedges, hedgesWon, throttled, inFlight, waiting, nodes };
}

function callMetrics(callClass: CallClass, meter: CallClassStats): CallMetrics {
  const [operation, level = null] = callClass.split(' ') as [CallMetrics['operation'], Level?];
  const { failed, latency } = meter;
  return {
    operation,
    level,
    succeeded: latency.count,
    failed: Object.fromEntries(failed),
    latencyMs: summaryOf(meter),
  };
}

function summaryOf({ latency, maxMs }: CallClassStats): LatencySummary {
  const quantile = (q: number): number => Math.min(maxMs, latency.quantileMs(q) ?? 0);
  const { belowMs, counts } = latency.latency();
  return {
    count: latency.count,
    sum: latency.sumMs,
    p50: quantile(0.5),
    p90: quantile(0.9),
    p99: quantile(0.99),
    p999: quantile(0.999),
    max: maxMs,
    buckets: belowMs.map((bound, index) => ({ belowMs: bound, count: counts[index]! })),
  };
}
