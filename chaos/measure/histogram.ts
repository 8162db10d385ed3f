import { HistogramBuckets } from '../../src/core/live/histogram-buckets.js';

const BUCKETS = new HistogramBuckets({ unitsPerMs: 1_000_000, precisionBits: 7, rangeBits: 40 });

/** A latency histogram for benchmarks and reports. Percentiles are within 1 %, from 0.1 µs to 18 minutes. */
export class Histogram {
  readonly #counts = new Float64Array(BUCKETS.count);
  count = 0;
  /** The exact maximum, or 0 if the histogram is empty. */
  maxMs = 0;

  record(durationMs: number): void {
    this.#counts[BUCKETS.indexOf(durationMs)]! += 1;
    this.count += 1;
    if (durationMs > this.maxMs) this.maxMs = durationMs;
  }

  /** Returns the given percentile (0 to 100), or 0 if the histogram is empty. */
  percentileMs(percent: number): number {
    return this.count === 0 ? 0 : Math.min(BUCKETS.quantileMs(this.#counts, this.count, percent / 100), this.maxMs);
  }
}
