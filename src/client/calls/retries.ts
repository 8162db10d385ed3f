/** Decides whether and when to retry a call, and charges retries to the client's retry budget. */
import { RETRY_ATTEMPTS } from '../../core/defaults.js';
import type { ErrorDetails, FulcrumError } from '../../core/errors.js';
import type { Random } from '../../ports/random.js';
import type { Call } from '../call.js';
import { pauseBefore } from '../failures.js';
import { RetryBudget, type RetryBudgetOptions, type RetryCause } from '../resilience/retry-budget.js';
import type { WaitDeadlines } from './wait-deadlines.js';

/**
 * Why an attempt failed. `refused`, `notReady` and `noNode` are retried after a delay, the others immediately.
 * - `refused`: the node returned an error.
 * - `cutOff`: the node could not reach a majority, or is starting or stopping, and another node is available.
 * - `notReady`: the node is starting or stopping and no other node is available, or the clocks disagree.
 * - `connectionLost`: the connection was lost after the attempt was sent.
 * - `timedOut`: the attempt timed out.
 * - `unsent`: the connection was lost before the attempt was sent, or went stale during a pause of this process.
 * - `noNode`: no node was available.
 * - `awaitingBudget`: the call has been waiting for the retry budget.
 */
export type FailureReason =
  | 'refused'
  | 'cutOff'
  | 'notReady'
  | 'connectionLost'
  | 'timedOut'
  | 'unsent'
  | 'noNode'
  | 'awaitingBudget';

/** The least remaining time for which a retry is sent, beyond the reserve of a write. */
const RETRY_MIN_TIME_MS = 30;
/** The polling interval of a call that is waiting for any node to become available. */
export const NODE_POLL_MS = 50;
/** The longest polling interval of a call that is waiting for a connected node to start serving. */
const RESTART_POLL_MAX_MS = 500;

export class Retries {
  readonly #budget: RetryBudget;

  constructor(
    options: RetryBudgetOptions,
    private readonly random: Random,
    private readonly waits: WaitDeadlines,
  ) {
    this.#budget = new RetryBudget(options);
  }

  /**
   * Returns the delay before the next attempt in milliseconds, or undefined if the call must fail. If the retry budget
   * is exhausted, a call that a node refused waits one backoff period for a refill. A call that timed out or may have
   * been applied keeps waiting until its deadline.
   */
  next(call: Call, failure: FulcrumError, why: FailureReason, nowMs: number, inFlight: number): number | undefined {
    const leftMs = Math.min(this.waits.latestRetryMs(call), latestUnderOverloadMs(call, failure)) - nowMs;
    if (!failure.retryable || call.tries >= RETRY_ATTEMPTS || leftMs < RETRY_MIN_TIME_MS / 2) return undefined;
    const waits = call.unresolved > 0 || failure.code === 'TIMEOUT';
    const isExempt = isExemptFromBudget(call, why);
    const isWithinBudget = isExempt || this.#chargeBudget(call, causeOf(why, waits), inFlight);
    if (!isWithinBudget && !call.mayWaitForBudget && !waits) return undefined;
    call.awaitsRetryBudget = !isWithinBudget;
    call.mayWaitForBudget &&= isWithinBudget;
    if (isWithinBudget && isImmediate(why)) return 0;
    const pauseMs = this.#pauseMs(call, failure, why, nowMs, leftMs);
    if (pauseMs + RETRY_MIN_TIME_MS > leftMs) return undefined;
    return pauseMs;
  }

  /** Returns whether a call whose backoff has ended has the budget and the time for another attempt. */
  isDue(call: Call, nowMs: number): boolean {
    return !call.awaitsRetryBudget && this.waits.latestRetryMs(call) - nowMs >= RETRY_MIN_TIME_MS / 2;
  }

  tryHedge(call: Call, inFlight: number): boolean {
    const isWithinBudget = this.#budget.tryHedge(inFlight);
    if (isWithinBudget) call.extra += 1;
    return isWithinBudget;
  }

  succeeded(): void {
    this.#budget.succeeded();
  }

  /** Releases the call's retry budget slots. */
  ended(call: Call): void {
    if (call.extra === 0) return;
    this.#budget.ended(call.extra);
    call.extra = 0;
  }

  #chargeBudget(call: Call, cause: RetryCause, inFlight: number): boolean {
    this.ended(call);
    const isWithinBudget = this.#budget.tryRetry(inFlight, cause);
    if (isWithinBudget) call.extra = 1;
    return isWithinBudget;
  }

  /** Returns the backoff delay. It is at least 1 ms, because 0 means an immediate retry. */
  #pauseMs(call: Call, failure: FulcrumError, why: FailureReason, nowMs: number, leftMs: number): number {
    if (why === 'noNode') return NODE_POLL_MS;
    const unit = this.random.unit();
    if (why !== 'notReady') return Math.max(1, pauseBefore(call.tries + 1, failure, unit));
    // Each poll costs the node some work, so the interval grows. The last poll comes just before the time is up.
    const pauseMs = ((1 + unit) / 2) * Math.min(nowMs - call.startedMs, RESTART_POLL_MAX_MS);
    return Math.max(NODE_POLL_MS, Math.min(pauseMs, Math.floor(leftMs) - RETRY_MIN_TIME_MS));
  }
}

/** Returns whether a node that is starting or stopping has refused a call that any node may serve. */
export function isRestartRefusal({ target }: Call, { reason }: ErrorDetails): boolean {
  return (reason === 'starting' || reason === 'stopping') && target === null;
}

function causeOf(why: FailureReason, waits: boolean): RetryCause {
  if (why === 'timedOut') return 'timeout';
  return why === 'awaitingBudget' && waits ? 'waiting' : 'failure';
}

function isImmediate(why: FailureReason): boolean {
  return why !== 'refused' && why !== 'notReady' && why !== 'noNode';
}

/**
 * Returns whether a retry is exempt from the budget. It is if the failed attempt caused no work: it was not sent, or
 * the node had no quorum or was not ready. The first retry after a lost connection is also exempt, because all calls
 * on the connection fail together and the budget would cover only a few.
 * Lease renewals and outcome lookups are exempt, so that the application's failures cannot use up their retries.
 */
function isExemptFromBudget({ tries, traffic }: Call, why: FailureReason): boolean {
  if (why !== 'awaitingBudget' && (traffic === 'lease' || traffic === 'outcome')) return true;
  if (why === 'connectionLost') return tries === 1;
  return why === 'unsent' || why === 'noNode' || why === 'cutOff' || why === 'notReady';
}

/**
 * Property 2: a write that one overloaded node has refused probably waits as long at the next, and could then end
 * unknown. It is therefore repeated only in the first half of its timeout.
 */
function latestUnderOverloadMs(call: Call, { code }: FulcrumError): number {
  const { mutates, unresolved, wasQueued, timeoutMs, deadlineMs } = call;
  const wasRefused = mutates && unresolved === 0 && (code === 'OVERLOADED' || (code === 'TIMEOUT' && wasQueued));
  return wasRefused ? deadlineMs - timeoutMs / 2 : Infinity;
}
