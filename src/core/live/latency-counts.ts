/** Latency histograms with log-linear buckets, as in HdrHistogram. Finding a bucket takes a few integer operations. */
import type { Latency } from './live-sample.js';

/** Each power of two is split into 16 buckets, so the relative error is at most 1/16. */
const CUTS_BITS = 4;
const CUTS = 1 << CUTS_BITS;
/** The histogram covers 2^26 µs (67 s). Longer latencies go in the last bucket. */
const OCTAVES = 26;
const MICROS_MAX = 2 ** OCTAVES - 1;

export const LATENCY_BUCKETS = (OCTAVES - CUTS_BITS + 1) * CUTS;

/** Returns the bucket index of a latency. Negative values count as 0. */
export function latencyBucket(latencyMs: number): number {
  const micros = Math.min(MICROS_MAX, Math.max(0, latencyMs * 1_000)) | 0;
  if (micros < CUTS) return micros;
  const shift = 31 - Math.clz32(micros) - CUTS_BITS;
  return shift * CUTS + (micros >>> shift);
}

/** Returns the bucket's exclusive upper bound in microseconds. */
function bucketEndMicros(bucket: number): number {
  if (bucket < CUTS) return bucket + 1;
  const shift = Math.floor(bucket / CUTS) - 1;
  return ((bucket % CUTS) + CUTS + 1) * 2 ** shift;
}

/** Returns the upper bound, in milliseconds, of the bucket that contains quantile `q`. */
export function bucketQuantileMs(counts: ArrayLike<number>, total: number, q: number): number {
  let left = Math.max(1, Math.ceil(q * total));
  let bucket = 0;
  for (left -= counts[0]!; left > 0; left -= counts[bucket]!) bucket += 1;
  return bucketEndMicros(bucket) / 1_000;
}

/** A latency histogram with a fixed size of about 3 KiB. */
export class LatencyCounts {
  readonly #counts = new Float64Array(LATENCY_BUCKETS);
  #total = 0;
  #sumMs = 0;

  get count(): number {
    return this.#total;
  }

  get sumMs(): number {
    return this.#sumMs;
  }

  record(latencyMs: number): void {
    this.#counts[latencyBucket(latencyMs)]! += 1;
    this.#total += 1;
    this.#sumMs += latencyMs;
  }

  add(other: LatencyCounts): void {
    if (other.#total === 0) return;
    for (let bucket = 0; bucket < LATENCY_BUCKETS; bucket += 1) this.#counts[bucket]! += other.#counts[bucket]!;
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
    return this.#total === 0 ? undefined : bucketQuantileMs(this.#counts, this.#total, q);
  }

  /** Returns the p50, the p99 and the non-empty buckets. */
  latency(): Latency {
    const belowMs: number[] = [];
    const counts: number[] = [];
    if (this.#total > 0)
      for (let bucket = 0; bucket < LATENCY_BUCKETS; bucket += 1) {
        if (this.#counts[bucket] === 0) continue;
        belowMs.push(bucketEndMicros(bucket) / 1_000);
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
    for (let bucket = 0; bucket < LATENCY_BUCKETS; bucket += 1) {
      const endSeconds = bucketEndMicros(bucket) / 1_000_000;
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
