/** Limits the extra load that retries and hedges put on a failing cluster. */
import {
  EXTRA_ATTEMPTS_MIN,
  EXTRA_ATTEMPTS_SHARE,
  RETRY_BUDGET_TOKENS,
  RETRY_COST_TOKENS,
  RETRY_TIMEOUT_COST_TOKENS,
  SUCCESS_REFUND_TOKENS,
} from '../../core/defaults.js';
import { resolveNumericOptions } from '../../core/options/numeric-options.js';

export interface RetryBudgetOptions {
  /** The initial and maximum number of tokens in the retry budget. Default: 500, as in the AWS SDKs. */
  readonly tokens?: number | undefined;
  /** The tokens charged for a retry or hedge. Default: 5. */
  readonly cost?: number | undefined;
  /** The tokens charged for a retry after a timeout, when the earlier attempt may still be running. Default: 10. */
  readonly timeoutCost?: number | undefined;
  /** The tokens refunded for each successful call. Default: 1. */
  readonly refund?: number | undefined;
  /** The limit on concurrent retries and hedges, as a fraction of the calls in flight. Default: 0.2, as in Envoy. */
  readonly share?: number | undefined;
  /** The number of concurrent retries and hedges allowed regardless of `share`. Default: 3, as in Envoy. */
  readonly least?: number | undefined;
}

const OPTION_SPECS = {
  tokens: { otherwise: RETRY_BUDGET_TOKENS, min: 0 },
  cost: { otherwise: RETRY_COST_TOKENS, min: 0 },
  timeoutCost: { otherwise: RETRY_TIMEOUT_COST_TOKENS, min: 0 },
  refund: { otherwise: SUCCESS_REFUND_TOKENS, min: 0 },
  share: { otherwise: EXTRA_ATTEMPTS_SHARE, min: 0, max: 1 },
  least: { otherwise: EXTRA_ATTEMPTS_MIN, min: 0, integer: true },
} as const;

/**
 * The reason for a retry. `waiting` means that the budget refused the call earlier and the caller chose to wait. A few
 * such retries are allowed even without tokens, because otherwise no call might ever succeed and refill the budget.
 */
export type RetryCause = 'failure' | 'timeout' | 'waiting';

/**
 * A budget shared by all calls of a client. Each retry or hedge needs tokens, which only successes refill, and a
 * concurrency slot. During a total outage, the client therefore sends almost every call only once.
 *
 * @throws INVALID_ARGUMENT for invalid options.
 * @example
 * const budget = new RetryBudget();
 * async function get(key: string) {
 *   try {
 *     const result = await kv.get(key);
 *     budget.succeeded();
 *     return result;
 *   } catch (error) {
 *     if (!budget.tryRetry(callsInFlight)) throw error;
 *     return await kv.get(key).finally(() => budget.ended());
 *   }
 * }
 */
export class RetryBudget {
  readonly #settings: Readonly<Record<keyof typeof OPTION_SPECS, number>>;
  #tokens: number;
  #extraAttemptsInFlight = 0;

  constructor(options: RetryBudgetOptions = {}) {
    this.#settings = resolveNumericOptions('RetryBudget', options, OPTION_SPECS);
    this.#tokens = this.#settings.tokens;
  }

  get tokens(): number {
    return this.#tokens;
  }

  /** The number of retries and hedges in flight. */
  get extra(): number {
    return this.#extraAttemptsInFlight;
  }

  /** Returns whether a retry is allowed, given the number of calls in flight. If it is, call `ended` afterwards. */
  tryRetry(inFlight: number, cause: RetryCause = 'failure'): boolean {
    const cost = cause === 'timeout' ? this.#settings.timeoutCost : this.#settings.cost;
    const isBelowMinimum = cause === 'waiting' && this.#extraAttemptsInFlight < this.#settings.least;
    return this.#tryStartExtraAttempt(inFlight, isBelowMinimum ? Math.min(cost, this.#tokens) : cost);
  }

  /** Returns whether a hedge is allowed, given the number of calls in flight. If it is, call `ended` afterwards. */
  tryHedge(inFlight: number): boolean {
    return this.#tryStartExtraAttempt(inFlight, this.#settings.cost);
  }

  /** Frees the concurrency slots of `count` finished retries or hedges, whatever their outcome. */
  ended(count = 1): void {
    if (count > this.#extraAttemptsInFlight)
      throw new Error(`${count} extra attempts ended, but only ${this.#extraAttemptsInFlight} were in flight`);
    this.#extraAttemptsInFlight -= count;
  }

  /** Refunds tokens for a successful call. */
  succeeded(): void {
    this.#tokens = Math.min(this.#settings.tokens, this.#tokens + this.#settings.refund);
  }

  #tryStartExtraAttempt(inFlight: number, cost: number): boolean {
    const limit = Math.max(this.#settings.least, inFlight * this.#settings.share);
    if (this.#tokens < cost || this.#extraAttemptsInFlight + 1 > limit) return false;
    this.#tokens -= cost;
    this.#extraAttemptsInFlight += 1;
    return true;
  }
}
