/** Computes availability, latency and staleness over time from a history. */
import { Histogram } from '../measure/histogram.js';
import type { Operation } from '../checkers/operation.js';
import { readAges } from '../staleness.js';
import { clientGroupOf } from './callers.js';

/** Statistics for the calls that completed in one time bucket. */
interface TimeBucket {
  /** Midpoint of the bucket, in seconds from the start of the run. */
  readonly atS: number;
  readonly calls: number;
  readonly failed: number;
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  /**
   * For each client group, the fraction of calls that succeeded or returned CONDITION_FAILED; null if it had no calls.
   */
  readonly availability: Readonly<Record<string, number | null>>;
  /** Fraction of reads that were stale, or null if no read succeeded. */
  readonly staleShare: number | null;
  readonly staleMaxMs: number | null;
}

interface Totals {
  readonly calls: number;
  readonly answered: number;
  readonly callsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly staleReads: number;
  readonly reads: number;
  readonly staleMaxMs: number;
}

export interface RunMetrics {
  readonly totals: Totals;
  readonly groups: readonly string[];
  readonly moments: readonly TimeBucket[];
}

const BUCKET_MS = 500;

/** Measures the operations that completed between `fromMs` and `toMs`, excluding final reads. */
export function measure(operations: readonly Operation[], fromMs: number, toMs: number): RunMetrics {
  const judged = operations.filter(({ endMs, final }) => !final && endMs >= fromMs && endMs < toMs);
  const ages = new Map(readAges(operations).map(({ read, staleMs }) => [read, staleMs]));
  const groups = [...new Set(judged.map(({ process }) => clientGroupOf(process)))].sort();
  const buckets: Operation[][] = Array.from({ length: Math.ceil((toMs - fromMs) / BUCKET_MS) }, () => []);
  for (const one of judged) buckets[Math.floor((one.endMs - fromMs) / BUCKET_MS)]?.push(one);
  const moments = buckets.map((ended, index) => summarizeBucket((index + 0.5) * BUCKET_MS, ended, groups, ages));
  return { totals: totalsOf(judged, ages, toMs - fromMs), groups, moments };
}

function summarizeBucket(
  atMs: number,
  ended: readonly Operation[],
  groups: readonly string[],
  ages: ReadonlyMap<Operation, number>,
): TimeBucket {
  const latency = latencyOf(ended);
  const stale = stalenessOf(ended, ages);
  const availability = groups.map((group) => [
    group,
    answeredFraction(ended.filter(({ process }) => clientGroupOf(process) === group)),
  ]);
  return {
    atS: atMs / 1_000,
    calls: ended.length,
    failed: ended.length - ended.filter(isAnswered).length,
    p50Ms: latency.count === 0 ? null : latency.percentileMs(50),
    p99Ms: latency.count === 0 ? null : latency.percentileMs(99),
    availability: Object.fromEntries([['all', answeredFraction(ended)], ...availability]) as Record<
      string,
      number | null
    >,
    staleShare: stale.reads === 0 ? null : stale.staleReads / stale.reads,
    staleMaxMs: stale.reads === 0 ? null : stale.staleMaxMs,
  };
}

function totalsOf(ended: readonly Operation[], ages: ReadonlyMap<Operation, number>, lengthMs: number): Totals {
  const latency = latencyOf(ended);
  return {
    calls: ended.length,
    answered: ended.filter(isAnswered).length,
    callsPerSecond: ended.length / (lengthMs / 1_000),
    p50Ms: latency.percentileMs(50),
    p99Ms: latency.percentileMs(99),
    ...stalenessOf(ended, ages),
  };
}

/** Returns whether the store served the call. CONDITION_FAILED counts as served. */
export function isAnswered({ outcome, code }: Operation): boolean {
  return outcome === 'ok' || code === 'CONDITION_FAILED';
}

export function latencyOf(ended: readonly Operation[]): Histogram {
  const histogram = new Histogram();
  for (const one of ended) if (isAnswered(one)) histogram.record(one.endMs - one.startMs);
  return histogram;
}

export function stalenessOf(
  ended: readonly Operation[],
  ages: ReadonlyMap<Operation, number>,
): Pick<Totals, 'reads' | 'staleReads' | 'staleMaxMs'> {
  const staleMs = ended.map((one) => ages.get(one)).filter((age) => age !== undefined);
  return {
    reads: staleMs.length,
    staleReads: staleMs.filter((ms) => ms > 0).length,
    staleMaxMs: staleMs.reduce((max, ms) => Math.max(max, ms), 0),
  };
}

function answeredFraction(ended: readonly Operation[]): number | null {
  return ended.length === 0 ? null : ended.filter(isAnswered).length / ended.length;
}
