/** Latency histograms for node and client metrics. */
import { HistogramBuckets } from './histogram-buckets.js';
import type { Latency } from './live-sample.js';

/** Covers 1 µs to 67 s with a relative error of at most 1/16. */
export const LATENCY_BUCKETS = new HistogramBuckets({ unitsPerMs: 1_000, precisionBits: 4, rangeBits: 26 });

/** A latency histogram with a fixed size of about 3 KiB. */
export class LatencyCounts {
  readonly #counts = new Float64Array(LATENCY_BUCKETS.count);
  #total = 0;
  #sumMs = 0;

  get count(): number {
    return this.#total;
  }

  get sumMs(): number {
    return this.#sumMs;
  }

  record(latencyMs: number): void {
    this.#counts[LATENCY_BUCKETS.indexOf(latencyMs)]! += 1;
    this.#total += 1;
    this.#sumMs += latencyMs;
  }

  add(other: LatencyCounts): void {
    if (other.#total === 0) return;
    for (let bucket = 0; bucket < LATENCY_BUCKETS.count; bucket += 1) this.#counts[bucket]! += other.#counts[bucket]!;
    this.#total += other.#total;
    this.#sumMs += other.#sumMs;
  }

  clear(): void {
    if (this.#total > 0) this.#counts.fill(0);
    this.#total = 0;
    this.#sumMs = 0;
  }

  /** Returns quantile `q`, overestimated by at most 1/16 plus 1 µs, or undefined if the histogram is empty. */
  quantileMs(q: number): number | undefined {
    return this.#total === 0 ? undefined : LATENCY_BUCKETS.quantileMs(this.#counts, this.#total, q);
  }

  /** Returns the p50, the p99 and the non-empty buckets. */
  latency(): Latency {
    const belowMs: number[] = [];
    const counts: number[] = [];
    if (this.#total > 0)
      for (let bucket = 0; bucket < LATENCY_BUCKETS.count; bucket += 1) {
        if (this.#counts[bucket] === 0) continue;
        belowMs.push(LATENCY_BUCKETS.upperBound(bucket) / 1_000);
        counts.push(this.#counts[bucket]!);
      }
    return { p50Ms: this.quantileMs(0.5), p99Ms: this.quantileMs(0.99), belowMs, counts };
  }

  /**
   * Regroups the counts by the given ascending upper bounds, plus an overflow bucket. A bucket that straddles a bound
   * counts as above it.
   */
  between(boundsSeconds: readonly number[]): number[] {
    const found = new Array<number>(boundsSeconds.length + 1).fill(0);
    let at = 0;
    for (let bucket = 0; bucket < LATENCY_BUCKETS.count; bucket += 1) {
      const endSeconds = LATENCY_BUCKETS.upperBound(bucket) / 1_000_000;
      while (at < boundsSeconds.length && endSeconds > boundsSeconds[at]!) at += 1;
      found[at]! += this.#counts[bucket]!;
    }
    return found;
  }
}

/** Merges histograms. No precision is lost, because all use the same buckets. */
export function mergeLatencies(latencies: readonly Latency[]): Latency {
  const merged = new Map<number, number>();
  for (const { belowMs, counts } of latencies)
    belowMs.forEach((bound, index) => {
      merged.set(bound, (merged.get(bound) ?? 0) + counts[index]!);
    });
  const belowMs = [...merged.keys()].sort((a, b) => a - b);
  const counts = belowMs.map((bound) => merged.get(bound)!);
  const total = counts.reduce((sum, count) => sum + count, 0);
  const quantile = (q: number): number | undefined => {
    let left = Math.max(1, Math.ceil(q * total));
    return belowMs.find((_, index) => (left -= counts[index]!) <= 0);
  };
  return { p50Ms: quantile(0.5), p99Ms: quantile(0.99), belowMs, counts };
}
