/** Client-side statistics per consistency level: per second for the charts, and over ten seconds for the summary. */
import type { ClusterLive } from '../core/live/cluster-stats.js';
import { sumCounts } from '../core/live/sum-counts.js';
import { LEVELS, perLevel, type Level } from '../core/level.js';
import type { PerLevel, CounterfactualView, LevelMetrics, Percentiles, ChartSample } from './api.js';
import { ifEnoughSamples } from './sample-size.js';
import { splitBySide, type Sides } from './partition-sides.js';
import type { ErrorCode } from '../core/errors.js';
import type { Guarantee, Receipt } from '../core/receipt.js';

/** Length of the history kept for the charts. */
export const HISTORY_SECONDS = 180;
export const SUMMARY_SECONDS = 10;

/** How far behind a stale read was. */
export interface Lag {
  readonly versions: number;
  readonly ms: number;
}

/** One second's requests, by the node that received them. */
type TalliesByNode = Map<string, PerLevel<Tally>>;

export class LevelStats {
  #currentTallies: TalliesByNode = new Map();
  #recentTallies: { readonly atMs: number; readonly second: TalliesByNode }[] = [];
  #history: ChartSample[] = [];

  answered(node: string, level: Level, receipt: Receipt, latencyMs: number, lag?: Lag): void {
    const tally = this.#tally(node, level);
    (receipt.operation === 'get' ? tally.readLatencies : tally.writeLatencies).push(latencyMs);
    tally.answered += 1;
    if (receipt.degraded) tally.degraded += 1;
    if (receipt.guarantee === 'linearizable' && receipt.mayDiverge === true) tally.mayDiverge += 1;
    if (receipt.afterLatencyWrite) tally.afterLatencyWrites += 1;
    if (receipt.operation === 'get') tally.reads += 1;
    tally.guarantees[receipt.guarantee] = (tally.guarantees[receipt.guarantee] ?? 0) + 1;
    if (lag === undefined) return;
    tally.stale += 1;
    tally.staleVersions += lag.versions;
    tally.staleMs += lag.ms;
  }

  failed(node: string, level: Level, code: ErrorCode): void {
    const tally = this.#tally(node, level);
    tally.failed += 1;
    tally.errors[code] = (tally.errors[code] ?? 0) + 1;
  }

  /** Ends the current one-second measurement interval, adds it to the history and returns its statistics. */
  closeSecond(atMs: number, sides: Sides = []): ChartSample {
    const second = this.#currentTallies;
    this.#currentTallies = new Map();
    this.#recentTallies = [...this.#recentTallies, { atMs, second }].slice(-SUMMARY_SECONDS);
    const partition = splitBySide(sides, [...second.keys()], (nodes) => metricsOf([second], nodes));
    const point = { atMs, levels: metricsOf([second]), partition };
    this.#history = [...this.#history, point].slice(-HISTORY_SECONDS);
    return point;
  }

  history(): ChartSample[] {
    return this.#history;
  }

  /** Returns request statistics per consistency level for the last ten seconds, or less if fewer were measured. */
  summary(
    nowMs: number,
    { nodes, sinceMs = 0 }: { readonly nodes?: readonly string[] | undefined; readonly sinceMs?: number } = {},
  ): { readonly seconds: number; readonly levels: PerLevel<LevelMetrics> } {
    // Select the samples of the last ten seconds, with 500 ms of tolerance for a late sampling timer.
    const recent = this.#recentTallies
      .filter(({ atMs }) => atMs >= sinceMs && nowMs - atMs < SUMMARY_SECONDS * 1_000 + 500)
      .map(({ second }) => second);
    return { seconds: recent.length, levels: metricsOf(recent, nodes) };
  }

  #tally(node: string, level: Level): Tally {
    if (!this.#currentTallies.has(node)) this.#currentTallies.set(node, emptyLevelTallies());
    return this.#currentTallies.get(node)![level];
  }
}

const COUNTERS = [
  'answered',
  'failed',
  'degraded',
  'mayDiverge',
  'afterLatencyWrites',
  'reads',
  'stale',
  'staleVersions',
  'staleMs',
] as const;
type Counts = Record<(typeof COUNTERS)[number], number>;

interface Tally extends Counts {
  readonly readLatencies: number[];
  readonly writeLatencies: number[];
  readonly errors: Partial<Record<ErrorCode, number>>;
  readonly guarantees: Partial<Record<Guarantee, number>>;
}

function buildCounts(of: (name: keyof Counts) => number): Counts {
  return Object.fromEntries(COUNTERS.map((name) => [name, of(name)])) as Counts;
}

function emptyLevelTallies(): PerLevel<Tally> {
  return perLevel(() => ({
    ...buildCounts(() => 0),
    readLatencies: [],
    writeLatencies: [],
    errors: {},
    guarantees: {},
  }));
}

function metricsOf(seconds: readonly TalliesByNode[], nodes?: readonly string[]): PerLevel<LevelMetrics> {
  const selected = seconds.flatMap((second) => [...second]).filter(([node]) => nodes?.includes(node) ?? true);
  return perLevel((level) =>
    summarizeTallies(
      selected.map(([, tallies]) => tallies[level]),
      seconds.length,
    ),
  );
}

function percentilesOf(latencies: readonly number[]): Percentiles {
  const sorted = latencies.toSorted((a, b) => a - b);
  return { p50Ms: percentile(sorted, 0.5), p99Ms: percentile(sorted, 0.99) };
}

function summarizeTallies(tallies: readonly Tally[], seconds: number): LevelMetrics {
  const sums = buildCounts((name) => tallies.reduce((total, tally) => total + tally[name], 0));
  const reads = tallies.flatMap((tally) => tally.readLatencies);
  const writes = tallies.flatMap((tally) => tally.writeLatencies);
  const latencies = [...reads, ...writes].sort((a, b) => a - b);
  const { stale, staleVersions, staleMs } = sums;
  return {
    ...sums,
    perSecond: round((sums.answered + sums.failed) / Math.max(1, seconds)),
    staleVersions: stale === 0 ? undefined : round(staleVersions / stale),
    staleMs: stale === 0 ? undefined : round(staleMs / stale),
    p50: percentile(latencies, 0.5),
    p90: percentile(latencies, 0.9),
    p99: percentile(latencies, 0.99),
    readLatency: percentilesOf(reads),
    writeLatency: percentilesOf(writes),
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
    const { asked, answered, latency, staleShare } = counterfactual.levels[index]!.reads;
    const { reads: predictions, predicted, calibrationError } = staleness[index]!;
    return {
      asked,
      p50: ifEnoughSamples(answered, latency.p50Ms),
      p99: ifEnoughSamples(answered, latency.p99Ms),
      staleShare: ifEnoughSamples(answered, staleShare),
      answeredShare: ifEnoughSamples(asked, answered / asked),
      predictedStaleShare: ifEnoughSamples(predictions, predicted),
      calibrationError: ifEnoughSamples(predictions, calibrationError),
    };
  });
}
