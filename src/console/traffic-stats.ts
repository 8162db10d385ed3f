/** Statistics of all clients' requests, from the samples that the nodes send every second. */
import { LEVELS, perLevel } from '../core/level.js';
import { mergedLevels, mergedTraffic } from '../core/live/cluster-stats.js';
import type { LevelSample, LiveSample } from '../core/live/live-sample.js';
import { trafficIn } from '../core/live/unverified-reads.js';
import type { LevelMetrics, PerLevel, SecondView } from './api.js';
import { HISTORY_SECONDS, SUMMARY_SECONDS } from './level-stats.js';

/** The nodes' timers are not aligned with the console's, so a chart point covers two seconds to include every node. */
const POINT_SECONDS = 2;

export class TrafficStats {
  #current: LiveSample[] = [];
  /** The samples of the last seconds, oldest second first. */
  #recent: (readonly LiveSample[])[] = [];
  #history: SecondView[] = [];
  #summary = metricsOf([]);

  add(sample: LiveSample): void {
    this.#current.push(sample);
  }

  /** Ends the current second and returns its chart point, or undefined if no node reported. */
  closeSecond(atMs: number): SecondView | undefined {
    this.#recent = [...this.#recent, this.#current].slice(-SUMMARY_SECONDS);
    this.#current = [];
    this.#summary = metricsOf(this.#recent.flat());
    const samples = this.#recent.slice(-POINT_SECONDS).flat();
    if (samples.length === 0) return undefined;
    const point = { atMs, levels: metricsOf(samples) };
    this.#history = [...this.#history, point].slice(-HISTORY_SECONDS);
    return point;
  }

  get history(): readonly SecondView[] {
    return this.#history;
  }

  /** The statistics of the last ten seconds. */
  get summary(): PerLevel<LevelMetrics> {
    return this.#summary;
  }
}

function metricsOf(samples: readonly LiveSample[]): PerLevel<LevelMetrics> {
  const levels = mergedLevels(samples.map(trafficIn));
  return perLevel((level) => {
    const index = LEVELS.indexOf(level);
    const { reads, writes } = levels[index]!;
    const { count, degraded, latency, errors, guarantees = {} } = mergedTraffic([reads, writes]);
    return {
      perSecond: rateOf(samples, index),
      answered: count,
      failed: total(errors),
      degraded,
      reads: reads.checked,
      stale: reads.stale,
      unverified: reads.unverified,
      p50: latency.p50Ms,
      p99: latency.p99Ms,
      errors,
      // Older nodes count no guarantees. A share of the other nodes' requests would not describe the cluster.
      guarantees: samples.some((sample) => sample.levels[index]!.reads.unverified === undefined) ? {} : guarantees,
    };
  });
}

/** Adds up the nodes' request rates at one level, each over the time that the node's own samples cover. */
function rateOf(samples: readonly LiveSample[], index: number): number {
  const covered = new Map<string, number>();
  for (const { node, seconds } of samples) covered.set(node, (covered.get(node) ?? 0) + seconds);
  const rate = samples.reduce((sum, { node, levels }) => sum + requestsIn(levels[index]!) / covered.get(node)!, 0);
  return Math.round(rate * 10) / 10;
}

function requestsIn({ reads, writes }: LevelSample): number {
  return reads.count + writes.count + total(reads.errors) + total(writes.errors);
}

function total(counts: Readonly<Record<string, number>>): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0);
}
