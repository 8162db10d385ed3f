/** Live statistics of a node: counters for metrics, and one sample per second for subscribers. */
import { LIVE_PERIOD_MS } from '../../core/defaults.js';
import { isReservedKey } from '../../core/idempotency/idempotency-record.js';
import type { Level } from '../../core/level.js';
import type { LiveSample, TransactionCall } from '../../core/live/live-sample.js';
import type { LiveStats, NodeState, RequestStats } from '../../core/live/node-stats.js';
import { RequestCounters } from '../../core/live/request-counters.js';
import { Watchers, type LiveWatcher } from '../../core/live/watchers.js';
import { defaultLevel, type Policy } from '../../core/policy.js';
import { USERS_KEY } from '../../core/access/permissions.js';
import {
  isRangeRequest,
  type GetRequest,
  type MutateRequest,
  type Reply,
  type Request,
  type ValueReply,
} from '../../core/requests/request.js';
import type { LiveSource } from '../../ports/admin.js';
import type { Timer } from '../../ports/clock.js';
import { CounterfactualSampler } from './counterfactual-sampler.js';
import { operationKind, type PendingRequest } from '../requests/pending-request.js';
import type { Origin } from '../requests/request-check.js';
import type { SampledWrite, WriteToTime } from '../requests/sampled-write.js';
import { serverMicros } from '../requests/server-time.js';
import { isCompletion } from '../writes/write-backlog.js';
import type { LiveStatsContext } from './context.js';
import { isLockOrRelease } from '../../core/register/operation.js';
import { slotNumber } from '../../core/transaction/slot.js';

interface LiveStatsDeps {
  readonly cluster: string;
  readonly context: LiveStatsContext;
  /** Fraction of requests to sample, 0 to 1. */
  readonly share: number;
  readonly state: () => NodeState;
}

export class LiveStatsCollector implements LiveSource {
  readonly #deps: LiveStatsDeps;
  readonly #requests = new RequestCounters();
  readonly #watchers = new Watchers();
  readonly #counterfactuals: CounterfactualSampler;
  #timer: Timer | undefined;
  #startedAtMs = 0;
  #sequence = 0;
  #conflictsBefore = 0;

  constructor(deps: LiveStatsDeps) {
    const { context, share } = deps;
    this.#deps = deps;
    this.#counterfactuals = new CounterfactualSampler({
      context,
      share,
      onChecked: (level, freshness) => {
        if (freshness === 'unverified') this.#requests.unverified(level);
        else this.#requests.checked(level, freshness === 'stale');
      },
    });
  }

  start(): void {
    this.#startedAtMs = this.#deps.context.clock.monotonicMs();
    this.#scheduleNextSample();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#watchers.end();
  }

  /** Number of client requests answered so far. */
  get calls(): number {
    return this.#requests.calls;
  }

  /** Counts a client's retry. Returns the request without its retry flag, which a peer may not support. */
  received(request: Request, policy: Policy): Request {
    if (request.isRetry !== true) return request;
    const call = transactionCallOf(request);
    if (call !== undefined) this.#requests.transactionRetries[call] += 1;
    else if (!isRangeRequest(request)) this.#requests.events[request.level ?? defaultLevel(policy)].retries += 1;
    return { ...request, isRetry: undefined };
  }

  scanned(level: Level): void {
    this.#requests.events[level].scanPages += 1;
  }

  /** Called before this node coordinates a read. */
  reading(pending: PendingRequest<GetRequest>): void {
    const { origin } = pending.source;
    const { reservation, validation } = pending.request;
    // Reserving reads, validations and reads of reserved keys cannot choose their level.
    if (origin === 'self' || reservation !== undefined || validation !== undefined || isReservedKey(pending.key))
      return;
    this.#requests.events[pending.level].coordinatedReads += 1;
    this.#counterfactuals.reading(pending);
  }

  /** Records a completed request. */
  answered(pending: PendingRequest, reply: Reply): void {
    const { operation, level, startedMs, replicas } = pending;
    const { origin } = pending.source;
    if (isInternalRequest(pending.request, origin)) return;
    const { clock, self, shapes } = this.#deps.context;
    // A forwarded request is counted by the node that received it first.
    if (origin !== 'peer') {
      const seconds = serverMicros(clock, startedMs) / 1_000_000;
      this.#requests.add(operation, level, reply, seconds, origin === 'client', transactionCallOf(pending.request));
    }
    // A forwarded request is sampled by the node that coordinated it.
    const isCoordinator =
      reply.kind === 'mutated' ? reply.receipt.coordinator === self.node : replicas.includes(self.node);
    // An asynchronous write was acknowledged by the node that forwarded it.
    const isLate =
      pending.request.kind === 'mutate' && isCompletion(pending.request, pending.source) && !shapes.hasLwwWrites;
    if (origin !== 'self' && isCoordinator && !isLate) this.#counterfactuals.answered(pending, reply);
  }

  /** Counts a read at consistency level ONE that was served synchronously from this node's cache. */
  readLocally(key: string, replicas: readonly string[], reply: ValueReply): void {
    this.#requests.add('get', 'ONE', reply, reply.serverMicros / 1_000_000, true);
    this.#requests.events.ONE.coordinatedReads += 1;
    this.#counterfactuals.readLocally(key, replicas, reply);
  }

  /** Records a request that was rejected before it was executed. */
  refused(request: GetRequest | MutateRequest, level: Level, reply: Reply, origin: Origin): void {
    if (origin === 'peer' || isInternalRequest(request, origin)) return;
    this.#requests.add(operationKind(request), level, reply, 0, origin === 'client', transactionCallOf(request));
  }

  sampleWrite(write: WriteToTime): SampledWrite | undefined {
    return this.#counterfactuals.sampleWrite(write);
  }

  acknowledgedOf(key: string): ReturnType<CounterfactualSampler['acknowledgedOf']> {
    return this.#counterfactuals.acknowledgedOf(key);
  }

  /**
   * Subscribes to the per-second statistics. Returns an unsubscribe function, or undefined if there are too many
   * subscribers.
   */
  watch(watcher: LiveWatcher): (() => void) | undefined {
    return this.#watchers.watch(watcher);
  }

  stats(): { readonly requests: readonly RequestStats[]; readonly live: LiveStats } {
    const { log } = this.#counterfactuals;
    const { share, context } = this.#deps;
    return {
      requests: this.#requests.stats(),
      live: {
        share,
        counterfactual: log.totals,
        staleness: log.sample(share, context.clock.monotonicMs()).staleness,
        watchers: this.#watchers.count,
        watchersDropped: this.#watchers.dropped,
      },
    };
  }

  #scheduleNextSample(): void {
    const { clock } = this.#deps.context;
    const sinceMs = clock.monotonicMs();
    this.#timer = clock.setTimer(LIVE_PERIOD_MS, () => {
      const seconds = (clock.monotonicMs() - sinceMs) / 1_000;
      this.#scheduleNextSample();
      this.#publishSample(seconds);
    });
  }

  #publishSample(seconds: number): void {
    const state = this.#deps.state();
    this.#sequence += 1;
    this.#counterfactuals.second();
    if (this.#watchers.count > 0) this.#watchers.broadcast(this.#sample(seconds, state));
    this.#requests.next();
    this.#conflictsBefore = state.repair.conflicts;
  }

  #sample(seconds: number, { ready, inFlightRequests, policyState, peers, slowNode, repair }: NodeState): LiveSample {
    const { cluster, share, context } = this.#deps;
    const { clock, self } = context;
    const { comparing, progress, comparisons, mended, hintsDelivered, conflicts, conflictsKept } = repair;
    const nowMs = clock.monotonicMs();
    return {
      cluster,
      node: self.node,
      incarnation: self.incarnation,
      sequence: this.#sequence,
      atMs: Math.floor(clock.physicalMicros() / 1_000),
      seconds,
      uptimeSeconds: (nowMs - this.#startedAtMs) / 1_000,
      ready,
      inFlightRequests,
      policy: { ...policyState, defaultLevel: defaultLevel(policyState.policy) },
      levels: this.#requests.second(seconds),
      transactions: this.#requests.transactions(seconds),
      ...this.#counterfactuals.log.sample(share, nowMs),
      links: peers.map(({ id, verdict, phi, heardMsAgo, roundTripMs, clockOffsetMs, queuedBytes }) => {
        return { peer: id, state: verdict, phi, heardMsAgo, roundTripMs, clockOffsetMs, queuedBytes };
      }),
      ...(slowNode && { slowNode }),
      hints: peers
        .filter(({ hints }) => hints > 0)
        .map(({ id, hints, hintBytes }) => ({ target: id, kept: hints, keptBytes: hintBytes })),
      repair: { comparing, progress, comparisons, mended, hintsDelivered },
      conflicts: { kept: conflictsKept, recorded: conflicts, recordedNow: conflicts - this.#conflictsBefore },
    };
  }
}

/** Whether the request is a transaction's step or a node's access to the user list. Neither counts as traffic. */
function isInternalRequest(request: GetRequest | MutateRequest, origin: Origin): boolean {
  if (origin === 'client') return false;
  if (request.kind === 'get' ? request.validation !== undefined : isLockOrRelease(request.operation.mutation))
    return true;
  return request.key === USERS_KEY || slotNumber(request.key) !== undefined;
}

/**
 * Returns the name under which a transaction is counted. The look-up of an outcome counts as a write, as for one key.
 */
function transactionCallOf(request: Request): TransactionCall | undefined {
  if (request.kind !== 'mutate') return undefined;
  const { mutation } = request.operation;
  if (mutation.kind !== 'transaction' || mutation.action === 'resolve') return undefined;
  return mutation.action === 'snapshot' ? 'snapshots' : 'commits';
}
