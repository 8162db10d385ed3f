/** Client-side statistics per consistency level: per second for the charts, and over ten seconds for the summary. */
import type { ClusterLive } from '../core/live/cluster-stats.js';
import { sumCounts } from '../core/live/sum-counts.js';
import { LEVELS, perLevel, type Level } from '../core/level.js';
import type { PerLevel, CounterfactualView, LevelMetrics, SecondView } from './api.js';
import type { ErrorCode } from '../core/errors.js';
import type { Guarantee, Receipt } from '../core/receipt.js';

/** Length of the history kept for the charts. */
export const HISTORY_SECONDS = 180;
export const SUMMARY_SECONDS = 10;
/** Latency samples kept per level and second. Further samples overwrite the oldest. */
const SAMPLES_MAX = 512;

/** How far behind a stale read was. */
export interface Lag {
  readonly versions: number;
  readonly ms: number;
}

export class LevelStats {
  #current = emptySecond();
  readonly #past: { readonly atMs: number; readonly levels: PerLevel<Tally> }[] = [];

  answered(level: Level, receipt: Receipt, latencyMs: number, lag?: Lag): void {
    const tally = this.#current[level];
    tally.latencies[tally.answered % SAMPLES_MAX] = latencyMs;
    tally.answered += 1;
    if (receipt.degraded) tally.degraded += 1;
    if (receipt.afterLatencyWrite) tally.afterLatencyWrites += 1;
    if (receipt.operation === 'get') tally.reads += 1;
    tally.guarantees[receipt.guarantee] = (tally.guarantees[receipt.guarantee] ?? 0) + 1;
    if (lag === undefined) return;
    tally.stale += 1;
    tally.staleVersions += lag.versions;
    tally.staleMs += lag.ms;
  }

  failed(level: Level, code: ErrorCode): void {
    const tally = this.#current[level];
    tally.failed += 1;
    tally.errors[code] = (tally.errors[code] ?? 0) + 1;
  }

  /** Ends the current one-second measurement interval, adds it to the history and returns its statistics. */
  closeSecond(atMs: number): SecondView {
    const closed = { atMs, levels: this.#current };
    this.#current = emptySecond();
    this.#past.push(closed);
    if (this.#past.length > HISTORY_SECONDS) this.#past.shift();
    return viewOf(closed);
  }

  history(): SecondView[] {
    return this.#past.map(viewOf);
  }

  /** Returns request statistics per consistency level for the last ten seconds, or less if fewer were measured. */
  summary(nowMs: number): { readonly seconds: number; readonly levels: PerLevel<LevelMetrics> } {
    // Select the samples of the last ten seconds, with 500 ms of tolerance for a late sampling timer.
    const recent = this.#past
      .slice(-SUMMARY_SECONDS)
      .filter(({ atMs }) => nowMs - atMs < SUMMARY_SECONDS * 1_000 + 500);
    return {
      seconds: recent.length,
      levels: perLevel((level) => figuresOf(recent.map((second) => second.levels[level]))),
    };
  }
}

const COUNTERS = [
  'answered',
  'failed',
  'degraded',
  'afterLatencyWrites',
  'reads',
  'stale',
  'staleVersions',
  'staleMs',
] as const;
type Counts = Record<(typeof COUNTERS)[number], number>;

interface Tally extends Counts {
  readonly latencies: number[];
  readonly errors: Partial<Record<ErrorCode, number>>;
  readonly guarantees: Partial<Record<Guarantee, number>>;
}

function counts(of: (name: keyof Counts) => number): Counts {
  return Object.fromEntries(COUNTERS.map((name) => [name, of(name)])) as Counts;
}

function emptySecond(): PerLevel<Tally> {
  return perLevel(() => ({ ...counts(() => 0), latencies: [], errors: {}, guarantees: {} }));
}

function viewOf({ atMs, levels }: { readonly atMs: number; readonly levels: PerLevel<Tally> }): SecondView {
  return { atMs, levels: perLevel((level) => figuresOf([levels[level]])) };
}

function figuresOf(tallies: readonly Tally[]): LevelMetrics {
  const sums = counts((name) => tallies.reduce((total, tally) => total + tally[name], 0));
  const latencies = tallies.flatMap((tally) => tally.latencies).sort((a, b) => a - b);
  const { stale, staleVersions, staleMs } = sums;
  return {
    ...sums,
    perSecond: round((sums.answered + sums.failed) / Math.max(1, tallies.length)),
    staleVersions: stale === 0 ? undefined : round(staleVersions / stale),
    staleMs: stale === 0 ? undefined : round(staleMs / stale),
    p50: percentile(latencies, 0.5),
    p90: percentile(latencies, 0.9),
    p99: percentile(latencies, 0.99),
    errors: sumCounts(tallies.map((tally) => tally.errors)),
    guarantees: sumCounts(tallies.map((tally) => tally.guarantees)),
  };
}

/** Returns the `q` quantile (0 to 1) by the nearest-rank method. */
export function percentile(sorted: readonly number[], q: number): number | undefined {
  const value = sorted[Math.max(0, Math.ceil(q * sorted.length) - 1)];
  return value === undefined ? undefined : round(value);
}

/** Rounds to two decimals to keep the JSON updates small. */
const round = (value: number): number => Math.round(value * 100) / 100;

/** Summarizes the results that recently sampled reads would have had at each consistency level. */
export function counterfactualViewOf({ counterfactual, staleness }: ClusterLive): PerLevel<CounterfactualView> {
  return perLevel((level) => {
    const index = LEVELS.indexOf(level);
    const reads = counterfactual.levels[index]?.reads;
    const estimate = staleness[index];
    return {
      asked: reads?.asked ?? 0,
      p50: reads?.latency.p50Ms,
      p99: reads?.latency.p99Ms,
      staleShare: reads?.staleShare,
      answeredShare: reads === undefined || reads.asked === 0 ? undefined : reads.answered / reads.asked,
      predictedStaleShare: estimate?.predicted,
      calibrationError: estimate?.calibrationError,
    };
  });
}
