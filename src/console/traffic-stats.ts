/** Statistics of all clients' calls, from the samples that the nodes send every second. */
import { COUNTERFACTUAL_WINDOW_MS } from '../core/defaults.js';
import { LEVELS, perLevel, type Level } from '../core/level.js';
import { mergedLevels, mergedTraffic, mergedTransactions } from '../core/live/cluster-stats.js';
import {
  TRANSACTION_CALLS,
  type LevelSample,
  type LiveSample,
  type Traffic,
  type TransactionCall,
  type TransactionSample,
} from '../core/live/live-sample.js';
import { incompleteReads } from '../core/live/unverified-reads.js';
import type { LevelMetrics, PerLevel, ChartSample } from './api.js';
import { splitBySide, type Sides } from './partition-sides.js';
import { estimateStaleShare, type StaleShare } from './stale-share.js';
import { HISTORY_SECONDS, SUMMARY_SECONDS } from './level-stats.js';

/** The nodes' timers are not aligned with the console's, so a chart point covers two seconds to include every node. */
const CHART_POINT_SECONDS = 2;
const SAMPLED_SECONDS = COUNTERFACTUAL_WINDOW_MS / 1_000;

export class TrafficStats {
  /** The groups of connected nodes. Summaries restart when they change, so that no figure mixes two situations. */
  sides: Sides = [];
  sidesChangedAtMs = 0;
  #currentSamples: LiveSample[] = [];
  /** The samples of the last seconds, oldest second first. */
  #samplesBySecond: (readonly LiveSample[])[] = [];
  #history: ChartSample[] = [];

  add(sample: LiveSample): void {
    this.#currentSamples.push(sample);
  }

  /** Ends the current second and returns its chart point, or undefined if no node reported. */
  closeSecond(atMs: number, sides = this.sides): ChartSample | undefined {
    if (JSON.stringify(sides) !== JSON.stringify(this.sides)) {
      this.sides = sides;
      this.sidesChangedAtMs = atMs;
      this.#samplesBySecond = [];
    }
    this.#samplesBySecond = [...this.#samplesBySecond, this.#currentSamples].slice(-SAMPLED_SECONDS);
    this.#currentSamples = [];
    const samplesOf = (nodes?: readonly string[]): LiveSample[] =>
      this.#samples(CHART_POINT_SECONDS, nodes).map(withTransactionsAtQuorum);
    const samples = samplesOf();
    if (samples.length === 0) return undefined;
    const partition = splitBySide(sides, sides.flat(), (nodes) => metricsOf(samplesOf(nodes)));
    const point = { atMs, levels: metricsOf(samples), partition };
    this.#history = [...this.#history, point].slice(-HISTORY_SECONDS);
    return point;
  }

  get history(): readonly ChartSample[] {
    return this.#history;
  }

  /** The period that a summary covers. */
  get seconds(): number {
    return Math.min(SUMMARY_SECONDS, this.#samplesBySecond.length);
  }

  /** The period that the measured staleness covers. It is longer, because few reads are sampled. */
  get sampledSeconds(): number {
    return this.#samplesBySecond.length;
  }

  /** Summarizes the calls to these nodes, by default to all. */
  summaryOf(nodes?: readonly string[]): PerLevel<LevelMetrics> {
    return metricsOf(this.#samples(SUMMARY_SECONDS, nodes));
  }

  /** Summarizes the commits and snapshots sent to these nodes. Omits a kind that had no calls. */
  transactionsOf(nodes?: readonly string[]): (readonly [TransactionCall, LevelMetrics])[] {
    const samples = this.#samples(SUMMARY_SECONDS, nodes);
    return TRANSACTION_CALLS.map((name, index) => [name, transactionMetrics(samples, index)] as const).filter(
      ([, { answered, failed }]) => answered + failed > 0,
    );
  }

  /** Returns the staleness of the replies that clients received at this level. */
  measuredStaleness(level: Level, nodes?: readonly string[]): StaleShare | undefined {
    return stalenessIn(this.#samples(SAMPLED_SECONDS, nodes), LEVELS.indexOf(level));
  }

  /** Returns the staleness that the sampled reads of all levels would have had at this level. */
  estimatedStaleness(level: Level): StaleShare | undefined {
    const strata = byNode(this.#samples(SAMPLED_SECONDS)).map((samples) => {
      const { counterfactual } = samples.at(-1)!;
      const { asked, answered, stale } = counterfactual.levels[LEVELS.indexOf(level)]!.reads;
      const unverified = Math.min(answered - stale, incompleteReads(counterfactual) - (asked - answered));
      const served = rateOf(samples, ({ levels }) => sum(levels, servedReads)) * counterfactual.windowSeconds;
      return { served, sampled: answered, stale, unverified };
    });
    return estimateStaleShare(strata);
  }

  #samples(seconds: number, nodes?: readonly string[]): LiveSample[] {
    return this.#samplesBySecond
      .slice(-seconds)
      .flat()
      .filter(({ node }) => nodes?.includes(node) ?? true);
  }
}

function metricsOf(samples: readonly LiveSample[]): PerLevel<LevelMetrics> {
  const merged = mergedLevels(samples.map(({ levels }) => levels));
  return perLevel((level) => {
    const index = LEVELS.indexOf(level);
    const { reads, writes } = merged[index]!;
    const traffic = mergedTraffic([reads, writes]);
    const rate = (of: (one: LevelSample) => number): number => rateOf(samples, ({ levels }) => of(levels[index]!));
    return {
      ...resultsOf(traffic),
      perSecond: round(rate((one) => one.reads.count + one.writes.count) + Math.max(0, rate(failedCalls))),
      scansPerSecond: round(rate(({ scanPages = 0 }) => scanPages)),
      failed: Math.max(0, failedCalls(merged[index]!)),
      reads: reads.checked,
      stale: reads.stale,
      staleShare: stalenessIn(samples, index)?.share,
      unverified: reads.unverified,
      readLatency: { p50Ms: reads.latency.p50Ms, p99Ms: reads.latency.p99Ms },
      writeLatency: { p50Ms: writes.latency.p50Ms, p99Ms: writes.latency.p99Ms },
      // Omit the guarantee counts if any node is too old to report them, because the other nodes' counts would not
      // represent the whole cluster.
      ...(samples.some((sample) => sample.levels[index]!.reads.unverified === undefined) && { guarantees: {} }),
    };
  });
}

function transactionMetrics(samples: readonly LiveSample[], index: number): LevelMetrics {
  const { name, calls, retries } = mergedTransactions(samples)[index]!;
  const rate = (of: (one: TransactionSample) => number): number =>
    rateOf(samples, ({ transactions }) => sum(transactions?.filter((one) => one.name === name) ?? [], of));
  const failedPerSecond = rate((one) => errorsIn(one.calls) - one.retries);
  const { p50Ms, p99Ms } = calls.latency;
  return {
    ...resultsOf(calls),
    perSecond: round(rate((one) => one.calls.count) + Math.max(0, failedPerSecond)),
    failed: Math.max(0, errorsIn(calls) - retries),
    reads: 0,
    stale: 0,
    [name === 'snapshots' ? 'readLatency' : 'writeLatency']: { p50Ms, p99Ms },
  };
}

function resultsOf(traffic: Traffic): Omit<LevelMetrics, 'failed' | 'reads' | 'stale'> {
  const { count, degraded, mayDiverge, afterLatencyWrites, latency, errors, guarantees = {} } = traffic;
  const { p50Ms: p50, p99Ms: p99 } = latency;
  return { answered: count, degraded, mayDiverge, afterLatencyWrites, p50, p99, errors, guarantees };
}

/**
 * Adds commits and snapshots to a sample's QUORUM calls, for the charts, which have only one line per level and show no
 * estimates.
 */
function withTransactionsAtQuorum(sample: LiveSample): LiveSample {
  const { levels, transactions = [] } = sample;
  if (transactions.length === 0) return sample;
  const joined = (one: LevelSample): LevelSample => ({
    ...one,
    writes: mergedTraffic([one.writes, ...transactions.map(({ calls }) => calls)]),
    retries: (one.retries ?? 0) + sum(transactions, ({ retries }) => retries),
  });
  return { ...sample, levels: levels.map((one) => (one.level === 'QUORUM' ? joined(one) : one)) };
}

function stalenessIn(all: readonly LiveSample[], index: number): StaleShare | undefined {
  const strata = byNode(all).map((samples) => {
    const seconds = samples.map((sample) => sample.levels[index]!);
    const unverified = sum(seconds, ({ reads }) => reads.unverified ?? 0);
    return {
      served: sum(seconds, servedReads),
      sampled: sum(seconds, ({ reads }) => reads.checked) + unverified,
      stale: sum(seconds, ({ reads }) => reads.stale),
      unverified,
    };
  });
  return estimateStaleShare(strata);
}

/**
 * Counts failed calls as errors minus retries, because a retried error did not end its call. The result can be negative
 * at a node that serves retries of calls that failed at another node.
 */
function failedCalls({ reads, writes, retries = 0 }: LevelSample): number {
  return errorsIn(reads) + errorsIn(writes) - retries;
}

function errorsIn({ errors }: Traffic): number {
  return sum(Object.values(errors), (count) => count);
}

function servedReads({ coordinatedReads, reads }: LevelSample): number {
  return coordinatedReads ?? reads.count;
}

/** Adds up the nodes' rates, each over the time that the node's own samples cover. */
function rateOf(all: readonly LiveSample[], count: (sample: LiveSample) => number): number {
  return sum(byNode(all), (samples) => sum(samples, count) / sum(samples, ({ seconds }) => seconds));
}

function byNode(samples: readonly LiveSample[]): LiveSample[][] {
  return [...new Set(samples.map(({ node }) => node))].map((id) => samples.filter(({ node }) => node === id));
}

function sum<T>(items: readonly T[], of: (item: T) => number): number {
  return items.reduce((total, item) => total + of(item), 0);
}

function round(rate: number): number {
  return Math.round(rate * 10) / 10;
}
