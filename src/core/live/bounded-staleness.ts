/**
 * Probabilistically bounded staleness (Bailis, Venkataraman, Franklin, Hellerstein and Stoica 2012): estimates from
 * message delays how likely a read is to miss a write acknowledged t ms earlier.
 *
 * A write reaches a replica after W, and its acknowledgement takes A. A read reaches a replica after R, and its reply
 * takes S. The write completes at the k-th smallest W + A. The read uses the replicas with the smallest R + S, and is
 * stale if W > completion + t + R at all of them. Each random draw of delays therefore yields a threshold for t, and
 * the probability is the fraction of thresholds above t.
 */
import type { StalenessEstimate } from './live-sample.js';
import { perLevel, requiredReplicas, type Level } from '../level.js';

/** One-way delays of a request and its reply, in milliseconds. `there` is Infinity if no reply arrived. */
export interface Delay {
  readonly there: number;
  readonly back: number;
}

/** One Monte Carlo trial. Both arrays list a key's replicas in the same order, the read's coordinator first. */
export interface MonteCarloTrial {
  /** The number of acknowledgements that the write waits for. */
  readonly required: number;
  readonly writes: readonly Delay[];
  readonly reads: readonly Delay[];
}

/**
 * Splits a request's latency into one-way delays. The request takes half a network round trip. Processing and disk time
 * count towards the reply, because a read that finds a pending write waits for it to become durable.
 */
export function splitIntoOneWayDelays(totalMs: number, roundTripMs: number): Delay {
  const there = Math.min(roundTripMs, totalMs) / 2;
  return { there, back: totalMs - there };
}

/**
 * Returns how long after the acknowledgement a read of `heard` replicas still misses the write. The result is 0 or less
 * if the read is never stale or either request fails.
 */
export function staleWindowMs({ required, writes, reads }: MonteCarloTrial, heard: number): number {
  const acknowledgedMs = writes.map(({ there, back }) => there + back).sort(ascending)[required - 1];
  if (acknowledgedMs === undefined || acknowledgedMs === Infinity) return 0;
  const answers = reads.map(({ there, back }, index) => ({ index, there, total: there + back }));
  // A read uses the local replica plus the fastest others.
  const others = answers.slice(1).sort((a, b) => ascending(a.total, b.total));
  const counted = [answers[0]!, ...others.slice(0, heard - 1)];
  if (counted.some(({ total }) => total === Infinity)) return 0;
  return Math.min(...counted.map(({ index, there }) => writes[index]!.there - there)) - acknowledgedMs;
}

export class BoundedStaleness {
  /** For each consistency level, sorted: how long reads stayed stale after the write in each simulated trial. */
  readonly #staleWindowsMs: Readonly<Record<Level, Float64Array>>;

  constructor(draws: readonly MonteCarloTrial[]) {
    this.#staleWindowsMs = perLevel((level) =>
      Float64Array.from(draws, (draw) => staleWindowMs(draw, requiredReplicas(level, draw.reads.length))).sort(),
    );
  }

  /** Returns the probability that a read at `level` misses a write acknowledged `msAgo` earlier. */
  chance(level: Level, msAgo: number): number {
    const times = this.#staleWindowsMs[level];
    let low = 0;
    let high = times.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (times[middle]! > msAgo) high = middle;
      else low = middle + 1;
    }
    return times.length === 0 ? 0 : (times.length - low) / times.length;
  }
}

/** A comparator that avoids the NaN of Infinity - Infinity. */
function ascending(a: number, b: number): number {
  return a === b ? 0 : a - b;
}

/** Upper bounds of the write age buckets. A final bucket holds older and unknown writes. */
const AGE_BOUNDS_MS = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 5_000];

interface WriteAgeBucket {
  reads: number;
  stale: number;
  predicted: number;
}

/** Compares predicted with measured staleness, bucketing reads by the age of the key's last write. */
export class StalenessCalibration {
  readonly #ageBuckets: WriteAgeBucket[] = [...AGE_BOUNDS_MS, Infinity].map(() => ({
    reads: 0,
    stale: 0,
    predicted: 0,
  }));

  /** Records a read's predicted probability and actual result. `msAgo` is Infinity if no write is known. */
  add(msAgo: number, predicted: number, isStale: boolean): void {
    const index = AGE_BOUNDS_MS.findIndex((bound) => msAgo < bound);
    const found = this.#ageBuckets[index < 0 ? AGE_BOUNDS_MS.length : index]!;
    found.reads += 1;
    found.predicted += predicted;
    if (isStale) found.stale += 1;
  }

  merge(other: StalenessCalibration): void {
    other.#ageBuckets.forEach(({ reads, stale, predicted }, index) => {
      const own = this.#ageBuckets[index]!;
      own.reads += reads;
      own.stale += stale;
      own.predicted += predicted;
    });
  }

  clear(): void {
    for (const one of this.#ageBuckets) Object.assign(one, { reads: 0, stale: 0, predicted: 0 });
  }

  estimate(level: Level): StalenessEstimate {
    const sum = (of: (one: WriteAgeBucket) => number): number =>
      this.#ageBuckets.reduce((total, one) => total + of(one), 0);
    const reads = sum((one) => one.reads);
    if (reads === 0) return { level, reads };
    return {
      level,
      reads,
      predicted: sum((one) => one.predicted) / reads,
      measured: sum((one) => one.stale) / reads,
      calibrationError: sum((one) => Math.abs(one.predicted - one.stale)) / reads,
    };
  }
}
