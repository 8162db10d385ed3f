/** Whether and when a call is tried again, and what that takes from the budget that all calls share. */
import { RETRY_ATTEMPTS } from '../../core/defaults.js';
import type { ErrorDetails, FulcrumError } from '../../core/errors.js';
import { STOPPING } from '../../core/refusals.js';
import type { Random } from '../../ports/random.js';
import type { Call } from '../call.js';
import { pauseBefore } from '../failures.js';
import { RetryBudget, type RetryBudgetOptions, type RetryCause } from '../resilience/retry-budget.js';

/**
 * `refused`: the node said so. `cutOff`: it could not reach a majority, so another node is asked at once. `elsewhere`:
 * its connection was lost, likewise. `late`: it did not answer, likewise. `unsent`: it never saw the attempt. `nobody`:
 * there was no node to ask. `owed`: the budget was spent, and the call has waited for a place in it.
 */
export type Missed = 'refused' | 'cutOff' | 'elsewhere' | 'late' | 'unsent' | 'nobody' | 'owed';

/** A retry with less time than this would most likely only make an outcome unknown that is known. */
const RETRY_ROOM_MS = 30;
/** How often a call that found no node to ask looks for one. */
const LOOK_AGAIN_MS = 50;

export class Retries {
  readonly #budget: RetryBudget;

  constructor(
    options: RetryBudgetOptions,
    private readonly random: Random,
  ) {
    this.#budget = new RetryBudget(options);
  }

  /**
   * How long to pause before the next attempt, in milliseconds; 0: not at all; undefined: there is none. Where the
   * budget is spent, a call waits for others to succeed: once where it was refused, and for as long as it has time where
   * an attempt was not answered in time, may still be, or may have acted.
   */
  next(call: Call, failure: FulcrumError, why: Missed, nowMs: number, underWay: number): number | undefined {
    const leftMs = call.deadlineMs - nowMs;
    if (!failure.retryable || call.tries >= RETRY_ATTEMPTS || leftMs < RETRY_ROOM_MS / 2) return undefined;
    const waits = call.unresolved > 0 || failure.code === 'TIMEOUT';
    const isPaid = isFree(call, why) || this.#pay(call, causeOf(why, waits), underWay);
    if (!isPaid && !call.isPatient && !waits) return undefined;
    call.isOwing = !isPaid;
    call.isPatient &&= isPaid;
    if (isPaid && isAtOnce(why)) return 0;
    const pauseMs = why === 'nobody' ? LOOK_AGAIN_MS : this.#pauseMs(call, failure);
    if (pauseMs + RETRY_ROOM_MS > leftMs) return undefined;
    call.failure = failure;
    return pauseMs;
  }

  /** After a pause: whether the next attempt may be made now. */
  isDue({ isOwing, deadlineMs }: Call, nowMs: number): boolean {
    return !isOwing && deadlineMs - nowMs >= RETRY_ROOM_MS / 2;
  }

  tryHedge(call: Call, underWay: number): boolean {
    const isPaid = this.#budget.tryHedge(underWay);
    if (isPaid) call.extra += 1;
    return isPaid;
  }

  succeeded(): void {
    this.#budget.succeeded();
  }

  /** None of its extra attempts is waited for any more. */
  ended(call: Call): void {
    if (call.extra === 0) return;
    this.#budget.ended(call.extra);
    call.extra = 0;
  }

  #pay(call: Call, cause: RetryCause, underWay: number): boolean {
    this.ended(call);
    const isPaid = this.#budget.tryRetry(underWay, cause);
    if (isPaid) call.extra = 1;
    return isPaid;
  }

  /** Never nothing: the call waits for something. */
  #pauseMs(call: Call, failure: FulcrumError): number {
    return Math.max(1, pauseBefore(call.tries + 1, failure, this.random.unit()));
  }
}

/**
 * Why a refused attempt has missed. A node that stops is as good as none, and the attempt does not count: it is about to close
 * its connection, and behind a balancer the next one leads to another node.
 */
export function noteRefusal(call: Call, { message }: ErrorDetails, isCutOff: boolean): Missed {
  if (isCutOff) return 'cutOff';
  if (message !== STOPPING || call.target !== null) return 'refused';
  call.tries -= 1;
  return 'nobody';
}

function causeOf(why: Missed, waits: boolean): RetryCause {
  if (why === 'late') return 'timeout';
  return why === 'owed' && waits ? 'waiting' : 'failure';
}

function isAtOnce(why: Missed): boolean {
  return why !== 'refused' && why !== 'nobody';
}

/**
 * What sends nothing more than was meant to be sent costs nothing. So does the first attempt after a lost connection:
 * its node is gone, and of all calls that it takes with it at once the budget would save but a few. A connection that
 * is lost again and again has to pay. A node that is cut off did no work, and is not asked again soon.
 */
function isFree({ tries }: Call, why: Missed): boolean {
  return why === 'unsent' || why === 'nobody' || why === 'cutOff' || (why === 'elsewhere' && tries === 1);
}
