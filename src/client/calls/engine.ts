/** Executes calls: routes and sends attempts, retries, hedges, and settles each call exactly once. */
import { OPERATION_LIFETIME_MS, PIPE_HEARTBEAT_MS } from '../../core/defaults.js';
import { FulcrumError, type ErrorDetails } from '../../core/errors.js';
import type { Micros } from '../../core/register/ballot.js';
import type { ErrorReply, Reply } from '../../core/requests/request.js';
import { CachedClock } from '../../ports/cached-clock.js';
import {
  CallAttempt,
  hasPendingAttempt,
  isPending,
  mayAnswerLate,
  oldestSentMs,
  type AttemptListener,
  type Call,
  type AttemptChannel,
} from '../call.js';
import { ClusterClock } from '../cluster-clock.js';
import { Events } from '../events.js';
import type { ClientMetrics } from '../metrics.js';
import { FrameBatcher } from '../nodes/frame-batcher.js';
import type { NodeChannelDeps } from '../nodes/node-channel.js';
import { waitsForBreakers } from '../nodes/node-health.js';
import { NodePool, type NodesSettings } from '../nodes/node-pool.js';
import type { RetryBudgetOptions } from '../resilience/retry-budget.js';
import { errorFromReply } from '../results.js';
import { TimerWheel } from '../timer-wheel.js';
import { Aborts } from './aborts.js';
import { AdmissionQueue, type AdmissionHandler, type AdmissionOptions } from './admission-queue.js';
import {
  Straggler,
  Stragglers,
  recordRetryAfter,
  recordAttemptOutcome,
  classifyReply,
  type AttemptOutcome,
} from './attempt-outcomes.js';
import { hasAttemptTimedOut, nextCheckMs, setNodeTimeout, setWaitLimit } from './attempt-timeout.js';
import type { CallStacks } from '../../ports/call-stacks.js';
import { CallGate } from './call-gate.js';
import { FailureQueue } from './failure-queue.js';
import { Hedging, type HedgeSettings } from './hedging.js';
import {
  deliverReply,
  deliverError,
  metricsOf,
  Observers,
  type ObserverDeps,
  type ObserverOptions,
} from './observers.js';
import { Pacing, isRateLimit, type PacingOptions } from './pacing.js';
import { isRestartRefusal, NODE_POLL_MS, Retries, type FailureReason } from './retries.js';
import { SlowStart } from './slow-start.js';
import { SlowTransfers } from './slow-transfers.js';
import * as failures from '../failures.js';

export interface EngineOptions extends NodesSettings, AdmissionOptions, ObserverOptions, PacingOptions {
  readonly attemptTimeoutMs: number;
  readonly lingerMs: number;
  readonly hedge: HedgeSettings;
  readonly retryBudget: RetryBudgetOptions;
}

export type EngineDeps = Omit<NodeChannelDeps, 'sink' | 'events' | 'breaker' | 'linger'> &
  ObserverDeps & {
    /** Default: a transaction's function may write through the client. */
    readonly stacks?: CallStacks;
  };

export class Engine implements AttemptListener, AdmissionHandler {
  readonly nodes: NodePool;
  readonly events: Events;
  readonly transfers: SlowTransfers;
  readonly pacing: Pacing;
  readonly failureQueue: FailureQueue;
  readonly gate: CallGate;
  /** The number of writes that were sent and have ended, successfully or not. */
  writesEnded = 0;
  readonly #attemptTimeoutMs: number;
  readonly #clusterClock: ClusterClock;
  readonly #deadlines: TimerWheel<Call | Straggler>;
  readonly #admission: AdmissionQueue;
  readonly #slowStart = new SlowStart();
  readonly #clock: CachedClock;
  readonly #observers: Observers;
  readonly #aborts = new Aborts((call, reason) => this.#handleAbort(call, reason));
  readonly #retries: Retries;
  readonly #hedging: Hedging;
  readonly #frameBatcher: FrameBatcher;
  readonly #stragglers = new Stragglers();
  #closePromise: Promise<void> | undefined;
  #resolveClose: (() => void) | undefined;
  /** The last event loop iteration in which a reply was used to mark replicas as alive. */
  #lastLivenessIteration = -1;

  constructor(options: EngineOptions, deps: EngineDeps) {
    this.#attemptTimeoutMs = options.attemptTimeoutMs;
    this.events = new Events(deps.clock);
    this.gate = new CallGate(deps.stacks);
    this.#clock = new CachedClock(deps.clock);
    this.#observers = new Observers(options, deps, () => this.nodes.clusterName);
    this.#clusterClock = new ClusterClock(deps.client, () => deps.random.hex64(), deps.clock);
    this.#deadlines = new TimerWheel<Call | Straggler>(deps.clock, (entry, polledMs) =>
      entry instanceof Straggler ? this.#stragglerTimedOut(entry, polledMs) : this.#timerFired(entry, polledMs),
    );
    this.pacing = new Pacing(options, {
      ...deps,
      deadlines: this.#deadlines,
      otherReplica: (call) => this.nodes.routeHedge(call, this.now()),
      retried: (call, reason, pauseMs) => this.#observers.retried(this.events, call, reason, pauseMs),
      send: (call, channel) => this.#startAttempt(call, this.exactNow(), channel),
      fail: (call, error) => this.#reject(call, failures.finalCallError(call, error)),
    });
    this.transfers = new SlowTransfers(options.attemptTimeoutMs, this.pacing.waits);
    this.failureQueue = new FailureQueue(deps.clock, () => this.#checkDrained());
    this.#admission = new AdmissionQueue(options, deps.clock, this.events, this, deps.processLoad);
    this.#retries = new Retries(options.retryBudget, deps.random, this.pacing.waits);
    this.#hedging = new Hedging(options.hedge);
    this.#frameBatcher = new FrameBatcher(options.lingerMs, deps.clock);
    const shared = { sink: this, events: this.events, breaker: options.breaker, linger: this.#frameBatcher };
    this.nodes = new NodePool(options, { ...deps, ...shared }, this.#clusterClock, (slow) => {
      if (options.hedge.reads || options.hedge.writes) this.#hedgeAll(slow.attempts);
    });
  }

  /** Returns the monotonic time, which may be cached from earlier in this event loop iteration. */
  now(): number {
    return this.#clock.monotonicMs();
  }

  /** Returns the uncached monotonic time. New deadlines need it, because the event loop may have been blocked. */
  exactNow(): number {
    return this.#clock.exactMonotonicMs();
  }

  /** Gives later writes a timestamp above `time`, unless `time` is beyond the allowed clock skew. */
  advancePast(time: Micros): void {
    this.#clusterClock.advancePast(time, this.now());
  }

  /** @param isExtendable - whether the call is a bulk call with the default timeout, which progress extends */
  start(call: Call, signal?: AbortSignal, isExtendable = false): void {
    const now = this.now();
    if (isExtendable) call.deadlineMaxMs = now + OPERATION_LIFETIME_MS;
    this.pacing.started(call, isExtendable, now);
    this.#observers.started(call, now);
    if (signal !== undefined) {
      if (signal.aborted) return this.rejectUnsent(call, failures.aborted(call, signal.reason));
      this.#aborts.watch(call, signal);
    }
    if (now >= call.deadlineMs) this.rejectUnsent(call, failures.queueTimeoutError(call));
    else this.#admission.enter(call);
  }

  get queuedCalls(): number {
    return this.#admission.waiting;
  }

  metrics(): ClientMetrics {
    return metricsOf(this.#observers.meters, this.#admission, this.nodes.metrics(this.now()));
  }

  /** Refuses new requests, waits for pending ones, then closes the connections. Call it once `gate` has drained. */
  close(): Promise<void> {
    this.#closePromise ??= new Promise<void>((resolve) => {
      this.#resolveClose = resolve;
      this.#admission.close();
      this.pacing.close();
      this.#checkDrained();
    });
    return this.#closePromise;
  }

  begin(call: Call): void {
    this.#startAttempt(call);
  }

  wait(call: Call): void {
    this.#deadlines.schedule(call, call.deadlineMs);
  }

  waited(call: Call): void {
    this.#deadlines.cancel(call);
  }

  rejectUnsent(call: Call, error: FulcrumError): void {
    call.phase = 'ended';
    if (call.signal !== null) this.#aborts.unwatch(call);
    this.#deadlines.cancel(call);
    deliverError(call, error);
    this.#observers.ended(call, error, this.now());
    this.#admission.remove(call);
    this.#checkDrained();
  }

  sent(attempt: CallAttempt, calls: number, bytes: number): void {
    setWaitLimit(attempt, this.#attemptTimeoutMs, calls, bytes);
    this.#scheduleTimer(attempt.call);
  }

  uploading(attempt: CallAttempt, nowMs: number): void {
    setNodeTimeout(attempt, nowMs);
    attempt.call.unresolved += 1;
  }

  replied(attempt: CallAttempt, reply: Reply): void {
    const { call } = attempt;
    attempt.hasEnded = true;
    const outcome = classifyReply(reply);
    const now = this.now();
    if (outcome === 'answered') attempt.channel.activity.answered(attempt, now);
    const wasInFlight = this.#recordOutcome(attempt, outcome);
    this.pacing.replied(attempt, reply, now);
    this.transfers.replied(attempt, reply, now);
    if (call.phase === 'ended') return;
    if (reply.kind === 'error') return this.#handleErrorReply(attempt, reply, wasInFlight);
    this.#clusterClock.advancePast(call.newestTimeIn(reply), now);
    if (this.#lastLivenessIteration !== this.#clock.turn) this.#recordLiveReplicas(reply);
    if (deliverReply(call, reply)) {
      if (attempt.isHedge) this.#observers.meters.hedgesWon += 1;
      this.#retries.succeeded();
      this.#finish(call);
    } else if (wasInFlight)
      this.#attemptFailed(call, failures.unexpectedReplyError(call, attempt.channel.name, reply.kind));
  }

  lost(attempt: CallAttempt, sent: boolean, reason: Error, wasStale: boolean): void {
    const { call } = attempt;
    attempt.hasEnded = true;
    // A long pause of this process can break all connections at once. The nodes are not at fault, so such a loss counts
    // against neither their circuit breakers nor the call's attempt limit.
    const counts = sent && !wasStale;
    if (!this.#recordOutcome(attempt, counts ? 'lost' : 'nothing') || call.phase === 'ended') return;
    if (!counts && !(sent && attempt.isHedge)) call.tries -= 1;
    const failure = failures.connectionLost(call, attempt.channel.name, sent, reason);
    this.#attemptFailed(call, failure, counts ? 'connectionLost' : 'unsent');
  }

  expired(attempt: CallAttempt): void {
    const { call } = attempt;
    attempt.hasEnded = true;
    if (this.#recordOutcome(attempt, 'nothing') && call.phase !== 'ended')
      this.#reject(call, failures.finalCallError(call, failures.queueTimeoutError(call)));
  }

  /** @param granted - the node at which the call's turn has come, after a wait for its rate limit */
  #startAttempt(call: Call, now = this.now(), granted?: AttemptChannel): void {
    const channel = granted ?? this.nodes.route(call, now);
    if (channel === undefined) return this.#handleNoNode(call, now);
    if (granted === undefined && this.pacing.holds(call, channel, now)) return;
    if (!this.#slowStart.admits(call, now))
      return this.#startBackoff(call, call.failure ?? failures.queueTimeoutError(call), now + NODE_POLL_MS);
    call.tries += 1;
    this.#send(call, channel, now);
  }

  #handleNoNode(call: Call, now: number): void {
    call.tries += 1;
    if (this.nodes.hasLostAll) this.#slowStart.restart(now);
    const refusal = this.nodes.refusal(call, now);
    // A new call fails fast on open breakers. A call that has already started waits for them until its deadline.
    const isNew = refusal.code === 'CIRCUIT_OPEN' && call.last === null && !call.continuesBatch;
    if (isNew && !waitsForBreakers(call, refusal, this.nodes.members)) return this.#reject(call, refusal);
    if (this.nodes.mayRecoverSoon(call, now)) call.tries -= 1;
    this.#retryOrFail(call, refusal, 'noNode');
  }

  #send(call: Call, channel: AttemptChannel, now: number): CallAttempt {
    const attempt = beginAttempt(call, channel, now, this.#clusterClock);
    this.#observers.meters.attempts += 1;
    this.#frameBatcher.began(attempt);
    channel.send(attempt);
    return attempt;
  }

  #handleErrorReply(attempt: CallAttempt, reply: ErrorReply, wasInFlight: boolean): void {
    const { call } = attempt;
    const { error } = reply;
    recordRetryAfter(attempt, error, this.now());
    const isCutOff = this.nodes.recordCutOff(attempt, error, this.now());
    if (error.definite) call.unresolved -= 1;
    call.hasCountedError = error.code !== 'THROTTLED' && error.reason !== 'stopping';
    if (isRateLimit(error) && !hasPendingAttempt(call)) this.#retries.ended(call);
    if (failures.isFinalErrorCode(error.code)) {
      this.#retries.succeeded();
      return this.#reject(call, errorFromReply(reply, call.failedKey(reply), call.expectsAbsent));
    }
    // Another attempt of this call was rejected with TOO_OLD. If this late reply confirms that nothing was applied, the
    // call can now restart with a new operation ID.
    if (call.phase === 'awaitingReply' && call.failure?.code === 'TOO_OLD')
      return this.#restartWithNewId(call, call.failure);
    // An attempt that timed out has been handled already, and a pending one may still succeed.
    if (!wasInFlight || hasPendingAttempt(call)) return;
    if (isRateLimit(error)) return this.pacing.retry(attempt, error, this.now());
    if (error.code === 'TOO_OLD') return this.#restartWithNewId(call, new FulcrumError(error));
    // The reply has updated the cluster's time, so a new operation ID may be accepted.
    if (error.code === 'CLOCK_SKEW' && call.unresolved === 0) {
      this.#clusterClock.forgetFloor(call.key);
      call.discardOperation();
    }
    this.#retryOrFail(call, new FulcrumError(error), this.#recordRefusal(call, error, isCutOff));
  }

  /**
   * Classifies a refused attempt. A node that is starting or stopping counts like one that is not connected: its refusal
   * uses up no attempt, and the call moves to any healthy node or waits for one. The call also waits for clocks to agree.
   */
  #recordRefusal(call: Call, error: ErrorDetails, isCutOff: boolean): FailureReason {
    // A lease repeats a failed renewal itself, and a release has a form that needs no time.
    const isSkewed = error.code === 'CLOCK_SKEW' && call.traffic !== 'lease';
    if (!isSkewed && !isRestartRefusal(call, error)) return isCutOff ? 'cutOff' : 'refused';
    call.tries -= 1;
    if (isSkewed) return 'notReady';
    if (this.nodes.hasHealthyNode(this.now())) return 'cutOff';
    this.#slowStart.restart(this.now());
    return 'notReady';
  }

  /**
   * Handles TOO_OLD, which means that the operation ID is older than the history that replicas keep to detect
   * duplicates (docs/protocol.md rule 7c). Retries with a newer ID if no attempt can have been applied. Otherwise only
   * the late reply to an earlier attempt can still tell the outcome.
   */
  #restartWithNewId(call: Call, failure: FulcrumError): void {
    this.#clusterClock.learnFloor(call.key, failure.floor ?? 0, this.now());
    const mayTry = call.unresolved === 0 && this.now() < call.deadlineMs;
    if (mayTry && call.restartWithNewId()) this.#startAttempt(call);
    else this.#stopRetrying(call, failure);
  }

  /** Fails a call that gets no further attempt. A write first waits for any late reply, which would tell its outcome. */
  #stopRetrying(call: Call, failure: FulcrumError): void {
    const now = this.now();
    if (!call.mutates || now >= call.deadlineMs || !mayAnswerLate(call))
      return this.#reject(call, failures.finalCallError(call, failure));
    this.#startBackoff(call, failure, Math.min(call.deadlineMs, now + NODE_POLL_MS));
    call.phase = 'awaitingReply';
  }

  #startBackoff(call: Call, failure: FulcrumError, untilMs: number): void {
    call.phase = 'backingOff';
    call.failure = failure;
    this.#deadlines.schedule(call, untilMs);
  }

  /** Handles a failed attempt. The call keeps waiting if another of its attempts is pending. */
  #attemptFailed(call: Call, failure: FulcrumError, why: FailureReason = 'refused'): void {
    if (!hasPendingAttempt(call)) this.#retryOrFail(call, failure, why);
  }

  #retryOrFail(call: Call, failure: FulcrumError, why: FailureReason = 'refused'): void {
    const pauseMs = this.#retries.next(call, failure, why, this.now(), this.#admission.inFlight);
    if (pauseMs === undefined) return this.#stopRetrying(call, failure);
    if (!call.awaitsRetryBudget && why !== 'noNode') this.#observers.retried(this.events, call, failure, pauseMs);
    if (pauseMs === 0) return this.#startAttempt(call);
    this.#startBackoff(call, failure, this.now() + pauseMs);
  }

  #stragglerTimedOut(straggler: Straggler, polledMs: number): void {
    this.#stragglers.drop(straggler);
    this.#recordTimeout(straggler.attempt, polledMs);
    straggler.attempt.channel.forget(straggler.attempt);
  }

  /** Only a node that has shown no sign of work counts as failing. */
  #recordTimeout(attempt: CallAttempt, now: number): void {
    const isWorking = attempt.channel.activity.isWorkingOn(attempt, now - this.#attemptTimeoutMs);
    this.#recordOutcome(attempt, isWorking ? 'slow' : 'failed');
  }

  /** A call has one timer, whose meaning depends on the call's phase. */
  #timerFired(call: Call, polledMs: number): void {
    switch (call.phase) {
      case 'queued':
        if (this.pacing.extendIfPaced(call)) return this.wait(call);
        return this.rejectUnsent(call, failures.queueTimeoutError(call));
      case 'paced':
        return this.pacing.expire(call);
      case 'inFlight':
        return this.#handleInFlightTimer(call, polledMs);
      case 'backingOff':
        if (this.#retries.isDue(call, this.now())) return this.#startAttempt(call);
        return this.#retryOrFail(call, call.failure!, 'awaitingBudget');
      case 'awaitingReply':
        return this.#stopRetrying(call, call.failure!);
      case 'new':
      case 'throttled':
      case 'ended':
        return;
    }
  }

  /** Handles the timer of a call in flight, which fires for an attempt timeout, the call's deadline, or a hedge. */
  #handleInFlightTimer(call: Call, polledMs: number): void {
    const now = this.now();
    if (this.transfers.keepWaiting(call, now)) return this.#deadlines.schedule(call, now + PIPE_HEARTBEAT_MS);
    let late = call.last!;
    for (let attempt = call.last; attempt !== null; attempt = attempt.previous) {
      // An attempt that is still queued cannot time out.
      if (!isPending(attempt) || attempt.sentMs === 0) continue;
      late = attempt;
      if (hasAttemptTimedOut(attempt, this.#attemptTimeoutMs, polledMs)) this.#recordTimeout(attempt, polledMs);
    }
    const failure = (): FulcrumError => failures.attemptTimeoutError(call, late.channel.name, now - late.sentMs);
    if (polledMs >= call.deadlineMs) return this.#reject(call, failures.finalCallError(call, failure()));
    if (!hasPendingAttempt(call)) return this.#retryOrFail(call, failure(), 'timedOut');
    this.#hedge(call, now);
    this.#scheduleTimer(call);
  }

  /** Sends the call to another replica if the hedge delay has passed and the retry budget allows it. */
  #hedge(call: Call, now: number): void {
    const delayMs = this.#hedging.delayMs(call, now);
    const waitedMs = now - oldestSentMs(call);
    if (delayMs === undefined || waitedMs < delayMs) return;
    call.hedges += 1;
    const channel = this.#hedgeChannel(call, now);
    if (channel?.queuedMs === 0 && this.#retries.tryHedge(call, this.#admission.inFlight))
      this.#sendHedge(call, channel, now);
  }

  /**
   * Sends the calls that wait at a slow node to the next replica too. This happens once for each verdict, and that replica
   * gets the new calls anyway, so neither the budget nor its queue applies.
   */
  #hedgeAll(attempts: readonly CallAttempt[]): void {
    const now = this.exactNow();
    for (const attempt of attempts) {
      const { call } = attempt;
      if (call.phase !== 'inFlight' || call.last !== attempt || call.target !== null || !isPending(attempt)) continue;
      // A copy that cannot answer in time would turn a definite failure into an unknown outcome.
      if (call.mutates && call.deadlineMs - now < call.timeoutMs / 2) continue;
      const channel = this.#hedgeChannel(call, now);
      if (channel !== undefined) this.#sendHedge(call, channel, now);
    }
  }

  /** Returns another replica that can take the call without waiting for a rate limit. */
  #hedgeChannel(call: Call, now: number): AttemptChannel | undefined {
    const channel = this.nodes.routeHedge(call, now);
    return channel === undefined || this.pacing.limits(channel, now) ? undefined : channel;
  }

  #sendHedge(call: Call, channel: AttemptChannel, now: number): void {
    this.#observers.hedged(this.events, call, channel.name, Math.max(0, now - oldestSentMs(call)));
    this.#send(call, channel, now).isHedge = true;
  }

  /** Sets the call's timer to the earliest of its attempt timeout, hedge time and deadline. */
  #scheduleTimer(call: Call): void {
    const now = this.now();
    const hedgeMs = oldestSentMs(call) + (this.#hedging.delayMs(call, now) ?? Infinity);
    this.#deadlines.schedule(call, Math.min(nextCheckMs(call, this.#attemptTimeoutMs, now), hedgeMs, call.deadlineMs));
  }

  #handleAbort(call: Call, reason: unknown): void {
    switch (call.phase) {
      case 'new':
      case 'throttled':
      case 'queued':
        return this.rejectUnsent(call, failures.aborted(call, reason));
      case 'paced':
      case 'inFlight':
      case 'awaitingReply':
      case 'backingOff': {
        const error = failures.aborted(call, reason);
        for (let attempt = call.last; attempt !== null; attempt = attempt.previous)
          this.#recordOutcome(attempt, 'nothing');
        return this.#reject(call, error);
      }
      case 'ended':
        return;
    }
  }

  #reject(call: Call, error: FulcrumError): void {
    deliverError(call, error);
    this.#finish(call, error);
  }

  #finish(call: Call, error?: FulcrumError): void {
    if (call.mutates) this.writesEnded += 1;
    if (call.phase === 'paced') this.pacing.remove(call);
    call.phase = 'ended';
    this.#observers.ended(call, error, this.now());
    this.#deadlines.cancel(call);
    if (call.signal !== null) this.#aborts.unwatch(call);
    this.#retries.ended(call);
    this.#slowStart.ended(call, error === undefined || failures.isFinalErrorCode(error.code));
    for (let attempt = call.last; attempt !== null; attempt = attempt.previous) this.#releaseAttempt(attempt);
    this.#admission.left(call, error !== undefined && !failures.isFinalErrorCode(error.code), this.now());
    this.#checkDrained();
  }

  /** Releases an attempt of a finished call. An unanswered attempt stays tracked for the node's circuit breaker. */
  #releaseAttempt(attempt: CallAttempt): void {
    const straggler = isPending(attempt) && attempt.sentMs > 0 ? this.#stragglers.take(attempt) : undefined;
    if (straggler !== undefined) return this.#deadlines.schedule(straggler, attempt.sentMs + attempt.waitLimitMs);
    this.#recordOutcome(attempt, 'nothing');
    attempt.channel.forget(attempt);
  }

  #recordOutcome(attempt: CallAttempt, verdict: AttemptOutcome): boolean {
    if (!isPending(attempt)) return false;
    const now = this.now();
    this.#frameBatcher.ended(attempt, now);
    return recordAttemptOutcome(attempt, verdict, now, this.#hedging);
  }

  /** Marks the replicas that took part in this reply as alive. Runs at most once per event loop iteration. */
  #recordLiveReplicas(reply: Reply): void {
    this.#lastLivenessIteration = this.#clock.turn;
    if (reply.kind === 'value' || reply.kind === 'mutated') this.nodes.answeredBy(reply.receipt.replicas, this.now());
  }

  #checkDrained(): void {
    if (this.#resolveClose === undefined || !this.#admission.isEmpty || !this.failureQueue.isEmpty) return;
    this.#deadlines.stop();
    this.nodes.stop(new Error('the client was closed'));
    this.#resolveClose();
    this.#resolveClose = undefined;
  }
}

/** Builds a call's next attempt, and registers it with the node's breaker and load score. */
function beginAttempt(call: Call, channel: AttemptChannel, now: number, clock: ClusterClock): CallAttempt {
  const attempt = new CallAttempt(call, channel, call.request(call.deadlineMs - now, now, clock), call.last, now);
  if (call.hasCountedError) attempt.request = { ...attempt.request, isRetry: true };
  call.hasCountedError = false;
  const permit = channel.breaker.tryAcquire(now);
  if (!permit.granted) throw new Error(`node ${channel.name} was chosen although its breaker is open`);
  attempt.lease = permit;
  channel.load.started();
  call.last = attempt;
  call.phase = 'inFlight';
  return attempt;
}
