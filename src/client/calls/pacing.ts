/** Makes calls wait for the rate limits of nodes. Such a wait uses neither an attempt nor the retry budget. */
import { OPERATION_LIFETIME_MS } from '../../core/defaults.js';
import { FulcrumError, type ErrorDetails } from '../../core/errors.js';
import type { CallAttempt, AttemptChannel, Call } from '../call.js';
import type { Reply } from '../../core/requests/request.js';
import type { TimerWheel } from '../timer-wheel.js';
import { classifyReply } from './attempt-outcomes.js';
import { NodePacer, type PacerDeps } from './node-pacer.js';
import { WaitDeadlines } from './wait-deadlines.js';

export interface PacingOptions {
  readonly timeoutMs: number;
  readonly waitForRateLimit: boolean;
}

interface PacingDeps extends Omit<PacerDeps, 'release'> {
  /** Its owner must call `expire` when the timer of a paced call fires. */
  readonly deadlines: Pick<TimerWheel<Call>, 'schedule' | 'cancel'>;
  readonly otherReplica: (call: Call) => AttemptChannel | undefined;
  readonly retried: (call: Call, reason: FulcrumError, pauseMs: number) => void;
  /** Sends the call to the node, or routes it again if no node is given. */
  readonly send: (call: Call, channel: AttemptChannel | undefined) => void;
  readonly fail: (call: Call, error: FulcrumError) => void;
}

export class Pacing {
  readonly waits = new WaitDeadlines();
  readonly #pacers = new Map<AttemptChannel, NodePacer>();

  constructor(
    private readonly options: PacingOptions,
    private readonly deps: PacingDeps,
  ) {}

  /** Decides whether a new call may wait for rate limits beyond its timeout. */
  started(call: Call, isExtendable: boolean, nowMs: number): void {
    const { timeoutMs, waitForRateLimit } = this.options;
    if (!isExtendable && (!waitForRateLimit || call.traffic === 'lease' || call.traffic === 'lock')) return;
    // The calls of a batch or page share a deadline, which the waits of earlier calls may have used up. The
    // owner of an extendable call has already allowed for them.
    const isShared = call.traffic === 'batch' || call.traffic === 'scan';
    if (isShared && !isExtendable) call.deadlineMs = this.waits.extended(call.deadlineMs);
    call.restartedTimeoutMs = isShared ? timeoutMs : Math.min(call.deadlineMs - nowMs, OPERATION_LIFETIME_MS);
  }

  /**
   * Restarts the call's timeout if a node is rate limiting this client and the call may wait beyond its timeout.
   * Returns whether the timeout was restarted.
   */
  extendIfPaced(call: Call): boolean {
    if (call.restartedTimeoutMs === 0) return false;
    const nowMs = this.deps.clock.monotonicMs();
    const isPaced = [...this.#pacers.keys()].some((channel) => this.limits(channel, nowMs));
    if (isPaced) call.restartTimeout(nowMs);
    return isPaced;
  }

  limits(channel: AttemptChannel, nowMs: number): boolean {
    const pacer = this.#pacers.get(channel);
    if (pacer === undefined) return false;
    if (!pacer.isIdle(nowMs)) return pacer.isUsable(nowMs);
    this.#pacers.delete(channel);
    return false;
  }

  /** Queues or fails the call if its node is rate limiting this client. Returns false if the call can be sent now. */
  holds(call: Call, channel: AttemptChannel, nowMs: number): boolean {
    // Send lease renewals without queueing first: the node may have throttled a far more expensive call and still
    // accept a renewal.
    if (call.traffic === 'lease' || !this.limits(channel, nowMs)) return false;
    this.#enqueueOrFail(call, channel, nowMs);
    return true;
  }

  replied(attempt: CallAttempt, reply: Reply, nowMs: number): void {
    if (classifyReply(reply) === 'answered') this.waits.answered(attempt.call, nowMs);
    if (reply.kind === 'error' && isRateLimit(reply.error)) this.#recordRateLimitError(attempt, reply.error, nowMs);
    else this.#pacers.get(attempt.channel)?.accepted();
  }

  /** Continues a call that a rate limit refused. A read moves to a replica with capacity, and other calls wait. */
  retry(attempt: CallAttempt, error: ErrorDetails, nowMs: number): void {
    const { call, channel } = attempt;
    const other = call.operation === 'get' && call.target === null ? this.deps.otherReplica(call) : undefined;
    const moves = other !== undefined && !this.limits(other, nowMs);
    if (!call.wasPaced) this.deps.retried(call, new FulcrumError(error), moves ? 0 : (error.retryAfterMs ?? 0));
    if (!attempt.isHedge) call.tries -= 1;
    if (call.last === attempt) call.last = attempt.previous;
    if (moves) this.#send(call, other);
    else this.#enqueueOrFail(call, channel, nowMs);
  }

  #recordRateLimitError({ call, channel }: CallAttempt, refusal: ErrorDetails, nowMs: number): void {
    const pacer =
      this.#pacers.get(channel) ?? new NodePacer(channel, refusal, { ...this.deps, release: this.#release });
    this.#pacers.set(channel, pacer);
    pacer.refused(call, refusal, nowMs);
  }

  /** Queues a call for a node that limits this client, or fails the call if it cannot wait for the pause to end. */
  #enqueueOrFail(call: Call, channel: AttemptChannel, nowMs: number): void {
    const pacer = this.#pacers.get(channel)!;
    const latestMs = this.waits.latestMs(call);
    if (pacer.pausedUntilMs > latestMs || (call.wasPaced && pacer.isStalled(nowMs))) return this.#fail(call, pacer);
    call.phase = 'paced';
    if (latestMs === Infinity) this.deps.deadlines.cancel(call);
    else this.deps.deadlines.schedule(call, latestMs);
    pacer.add(call);
  }

  expire(call: Call): void {
    const pacer = this.remove(call);
    if (pacer !== undefined) this.#fail(call, pacer);
  }

  /** Takes a call out of its queue, and returns that queue. */
  remove(call: Call): NodePacer | undefined {
    for (const pacer of this.#pacers.values()) if (pacer.delete(call)) return pacer;
    return undefined;
  }

  /** Fails the waiting reads whose results a closed client would discard. */
  close(): void {
    for (const { calls } of this.#pacers.values())
      for (const call of calls) if (call.traffic === 'watch' || call.traffic === 'cache') this.expire(call);
  }

  readonly #release = (call: Call, pacer: NodePacer): void => {
    const nowMs = this.deps.clock.monotonicMs();
    if (this.waits.resume(call, nowMs)) this.#send(call, pacer.isUsable(nowMs) ? pacer.channel : undefined);
    else this.#fail(call, pacer);
  };

  #send(call: Call, channel: AttemptChannel | undefined): void {
    this.deps.deadlines.cancel(call);
    // An operation ID from before the wait may be older than the history that the key's replicas keep.
    if (call.unresolved === 0) call.discardOperation();
    this.deps.send(call, channel);
  }

  #fail(call: Call, { refusal }: NodePacer): void {
    this.deps.fail(call, new FulcrumError(refusal));
  }
}

export function isRateLimit({ code, definite, retryable }: ErrorDetails): boolean {
  return code === 'THROTTLED' && definite && retryable;
}
