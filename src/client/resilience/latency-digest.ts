/** Latency quantiles over a sliding time window. */
import { LATENCY_SLICES, LATENCY_WINDOW_MS } from '../../core/defaults.js';
import { checkNumericOption } from '../../core/options/numeric-options.js';
import { checkOptions, type OptionNames } from '../../core/options/option-names.js';
import { LATENCY_BUCKETS } from '../../core/live/latency-counts.js';
import { SlidingCounts } from './sliding-counts.js';

export interface LatencyDigestOptions {
  /** How long a latency sample counts toward the quantiles, in milliseconds. Default: 30000. */
  readonly windowMs?: number | undefined;
  /** The number of time slices in the sliding window of samples. They expire one at a time. Default: 6. */
  readonly slices?: number | undefined;
}

export const DIGEST_OPTION_NAMES: OptionNames<LatencyDigestOptions> = { windowMs: true, slices: true };

/**
 * A sliding-window histogram with log-linear microsecond buckets, like HdrHistogram. Recording takes a few integer
 * operations and no allocation. Computing a quantile scans all buckets.
 *
 * @throws INVALID_ARGUMENT for invalid options.
 * @example
 * const digest = new LatencyDigest({ windowMs: 60_000 });
 * const startedMs = performance.now();
 * await kv.get('greeting');
 * digest.record(performance.now() - startedMs, performance.now());
 * console.log(`p99 ${digest.quantile(0.99, performance.now())} ms`);
 */
export class LatencyDigest {
  readonly #counts: SlidingCounts;

  constructor(options: LatencyDigestOptions = {}) {
    checkOptions('LatencyDigest', options, DIGEST_OPTION_NAMES);
    const windowMs = checkNumericOption('windowMs', options.windowMs ?? LATENCY_WINDOW_MS, { above: 0 });
    const slices = checkNumericOption('slices', options.slices ?? LATENCY_SLICES, {
      min: 1,
      max: 1_000,
      integer: true,
    });
    this.#counts = new SlidingCounts(windowMs, slices, LATENCY_BUCKETS.count);
  }

  /** Records one latency, in milliseconds. Negative values count as 0. */
  record(latencyMs: number, nowMs: number): void {
    this.#counts.add(LATENCY_BUCKETS.indexOf(latencyMs), nowMs);
  }

  samples(nowMs: number): number {
    return this.#counts.at(nowMs).reduce((sum, count) => sum + count, 0);
  }

  /**
   * Returns the quantile `q` (0 to 1) in milliseconds, or undefined if the window is empty. The result is rounded up by
   * at most 1/16 plus one microsecond, and is capped at 67 s.
   */
  quantile(q: number, nowMs: number): number | undefined {
    checkNumericOption('q', q, { min: 0, max: 1 });
    const samples = this.samples(nowMs);
    return samples === 0 ? undefined : LATENCY_BUCKETS.quantileMs(this.#counts.at(nowMs), samples, q);
  }
}
