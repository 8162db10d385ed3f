/** Computes how long an unanswered call waits before it sends a hedged request to a second node. */
import {
  HEDGE_DELAY_MAX_MS,
  HEDGE_DELAY_MIN_MS,
  HEDGE_QUANTILE,
  HEDGE_SAMPLES_MIN,
  HEDGES_MAX,
} from '../../core/defaults.js';
import { checkNumericOption } from '../../core/options/numeric-options.js';
import { checkOptions, type OptionNames } from '../../core/options/option-names.js';
import { DIGEST_OPTION_NAMES, LatencyDigest, type LatencyDigestOptions } from './latency-digest.js';

export interface HedgeDelayOptions extends LatencyDigestOptions {
  /** The latency quantile to use as the delay, from 0 to 1. Default: 0.99. */
  readonly quantile?: number | undefined;
  /** `minMs` and `maxMs` bound the delay, in milliseconds. Defaults: 10 and 500. */
  readonly minMs?: number | undefined;
  readonly maxMs?: number | undefined;
  /** The minimum number of recent latency samples needed before calls are hedged. Default: 100. */
  readonly samplesMin?: number | undefined;
  /** The maximum number of hedged requests per call. Default: 1. */
  readonly hedgesMax?: number | undefined;
}

export const HEDGE_DELAY_OPTIONS: OptionNames<HedgeDelayOptions> = {
  ...DIGEST_OPTION_NAMES,
  quantile: true,
  minMs: true,
  maxMs: true,
  samplesMin: true,
  hedgesMax: true,
};

/** How long a computed delay is cached. */
const REFRESH_MS = 100;

/**
 * Uses the recent p99 latency, clamped, as the hedge delay, so hedging adds about 1% more requests (Dean and Barroso,
 * "The Tail at Scale", 2013). Use one instance per kind of call, because their latencies differ. Hedge only idempotent
 * requests.
 *
 * @throws INVALID_ARGUMENT for invalid options.
 * @example
 * const hedge = new HedgeDelay();
 * const startedMs = performance.now();
 * const first = kv.get('greeting').finally(() => hedge.observe(performance.now() - startedMs, performance.now()));
 * const delayMs = hedge.delayMs(0, startedMs);
 * const result = await (delayMs === undefined ? first : Promise.any([first, askOtherAfter(delayMs)]));
 */
export class HedgeDelay {
  readonly #digest: LatencyDigest;
  readonly #quantile: number;
  readonly #minMs: number;
  readonly #maxMs: number;
  readonly #samplesMin: number;
  readonly #hedgesMax: number;
  #delayMs: number | undefined;
  #freshUntilMs = -Infinity;

  constructor(options: HedgeDelayOptions = {}) {
    checkOptions('HedgeDelay', options, HEDGE_DELAY_OPTIONS);
    this.#digest = new LatencyDigest({ windowMs: options.windowMs, slices: options.slices });
    this.#quantile = checkNumericOption('quantile', options.quantile ?? HEDGE_QUANTILE, { min: 0, max: 1 });
    this.#minMs = checkNumericOption('minMs', options.minMs ?? HEDGE_DELAY_MIN_MS, { min: 0 });
    this.#maxMs = checkNumericOption('maxMs', options.maxMs ?? Math.max(HEDGE_DELAY_MAX_MS, this.#minMs), {
      min: this.#minMs,
    });
    this.#samplesMin = checkNumericOption('samplesMin', options.samplesMin ?? HEDGE_SAMPLES_MIN, {
      min: 1,
      integer: true,
    });
    this.#hedgesMax = checkNumericOption('hedgesMax', options.hedgesMax ?? HEDGES_MAX, { min: 0, integer: true });
  }

  /**
   * Records the latency of a call's first attempt, even if a hedge was faster. Recording the faster one would lower the
   * p99 and cause ever more hedging. For an attempt that timed out, pass the time waited.
   */
  observe(latencyMs: number, nowMs: number): void {
    this.#digest.record(latencyMs, nowMs);
  }

  /** Returns the delay before the next hedge in milliseconds, or undefined if none should be sent. */
  delayMs(hedgesSent: number, nowMs: number): number | undefined {
    if (hedgesSent >= this.#hedgesMax) return undefined;
    if (nowMs >= this.#freshUntilMs) this.#refresh(nowMs);
    return this.#delayMs;
  }

  #refresh(nowMs: number): void {
    this.#freshUntilMs = nowMs + REFRESH_MS;
    const isEnough = this.#digest.samples(nowMs) >= this.#samplesMin;
    const latencyMs = isEnough ? this.#digest.quantile(this.#quantile, nowMs) : undefined;
    this.#delayMs = latencyMs === undefined ? undefined : Math.min(this.#maxMs, Math.max(this.#minMs, latencyMs));
  }
}
