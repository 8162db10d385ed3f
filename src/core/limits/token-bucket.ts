/** Token bucket rate limiting. */
import { checkNumericOption } from '../options/numeric-options.js';
import { checkOptions, type OptionNames } from '../options/option-names.js';

/** The result of admitting a call. A rejected call gets a {@link Refusal}. */
export interface Grant {
  readonly granted: true;
}

export interface Refusal {
  readonly granted: false;
  /** Milliseconds from `nowMs` until a retry may succeed. */
  readonly retryAfterMs: number;
}

/** A shared instance, so that admitting a call allocates nothing. */
const GRANTED: Grant = { granted: true };

export function refusalWithRetryAfter(retryAfterMs: number): Refusal {
  return { granted: false, retryAfterMs };
}

export interface TokenBucketOptions {
  /** Tokens added per second. Must be positive and may be fractional. */
  readonly ratePerSecond: number;
  /** The capacity and initial token count. Defaults to `ratePerSecond`, or 1 if that is lower. */
  readonly burst?: number | undefined;
}

/** One client's rate limit at one node. Each request, value of a scan and key of a transaction costs one token. */
export interface ClientLimit extends TokenBucketOptions {
  /** Extra tokens charged per byte of key and value. Default 0. */
  readonly perByte?: number | undefined;
}

export const TOKEN_BUCKET_OPTION_NAMES: OptionNames<TokenBucketOptions> = { ratePerSecond: true, burst: true };
/**
 * The option names that TokenBucket accepts. The extra two let callers pass throttle or client limit options unchanged.
 */
const ACCEPTED_OPTIONS = { ...TOKEN_BUCKET_OPTION_NAMES, maxWaiting: true, perByte: true } as const;

/**
 * Allowed overdraft, as a fraction of `burst`, so that rounding cannot reject a retry made exactly after
 * `retryAfterMs`.
 */
const ROUNDING_TOLERANCE = 1e-9;
/** The minimum retry delay. A shorter one could be lost to clock rounding and cause an endless retry loop. */
const WAIT_MIN_MS = 0.001;

/**
 * Grants at most `burst` + rate × duration tokens in any interval, and starts full. Callers pass in the time from a
 * monotonic clock; the bucket does not refill while that clock stalls or goes backwards.
 */
export class TokenBucket {
  readonly burst: number;
  readonly ratePerSecond: number;
  #tokens: number;
  /** The time of the last refill. */
  #refilledAtMs = -Infinity;

  constructor(options: TokenBucketOptions) {
    checkOptions<TokenBucketOptions & { maxWaiting?: unknown; perByte?: unknown }>(
      'TokenBucket',
      options,
      ACCEPTED_OPTIONS,
    );
    this.ratePerSecond = checkNumericOption('ratePerSecond', options.ratePerSecond, { above: 0 });
    this.burst = checkNumericOption('burst', options.burst ?? Math.max(1, options.ratePerSecond), { above: 0 });
    this.#tokens = this.burst;
  }

  /** Takes `cost` tokens if all are available. Throws INVALID_ARGUMENT if `cost` exceeds `burst`. */
  tryTake(cost: number, nowMs: number): Grant | Refusal {
    if (!(cost >= 0 && cost <= this.burst)) checkNumericOption('cost', cost, { min: 0, max: this.burst });
    this.#refill(nowMs);
    const left = this.#tokens - cost;
    if (left < -ROUNDING_TOLERANCE * this.burst) return refusalWithRetryAfter(this.#timeUntilAvailableMs(cost, nowMs));
    this.#tokens = left;
    return GRANTED;
  }

  /**
   * Takes tokens unconditionally. The balance may go negative, which delays later calls. A negative cost is a refund.
   */
  charge(cost: number): void {
    this.#tokens = Math.min(this.burst, this.#tokens - cost);
  }

  /** Returns the milliseconds until `cost` tokens are available, or 0 if they already are. */
  waitMs(cost: number, nowMs: number): number {
    this.#refill(nowMs);
    return this.#tokens >= cost ? 0 : this.#timeUntilAvailableMs(cost, nowMs);
  }

  #refill(nowMs: number): void {
    if (!(nowMs > this.#refilledAtMs)) return;
    const filled = this.#tokens + ((nowMs - this.#refilledAtMs) / 1_000) * this.ratePerSecond;
    this.#tokens = Math.min(this.burst, filled);
    this.#refilledAtMs = nowMs;
  }

  #timeUntilAvailableMs(cost: number, nowMs: number): number {
    const fillingMs = ((cost - this.#tokens) / this.ratePerSecond) * 1_000;
    return this.#refilledAtMs - nowMs + Math.max(fillingMs, WAIT_MIN_MS);
  }
}
