/** Aggregates sampled requests: totals since startup for metrics, and a sliding window for live statistics. */
import type { ReadObservation } from './counterfactual-read.js';
import { CounterfactualTally, type StalenessPredictor, type WriteObservation } from './counterfactual-tally.js';
import { COUNTERFACTUAL_WINDOW_MS } from '../defaults.js';
import { PeerLatencySamples, type NodeDelay, type TimedWrite } from './peer-latency-samples.js';
import { LEVELS, perLevel } from '../level.js';
import type { LiveSample } from './live-sample.js';
import { SlidingWindow } from '../util/sliding-window.js';
import { omitUnknownStaleRates } from './unverified-reads.js';

const WINDOW_SLICE_COUNT = 6;

export class CounterfactualLog {
  readonly totals = new CounterfactualTally();
  readonly #slices = Array.from({ length: WINDOW_SLICE_COUNT }, () => new CounterfactualTally());
  readonly #window = new SlidingWindow(COUNTERFACTUAL_WINDOW_MS, WINDOW_SLICE_COUNT, (index) => {
    this.#slices[index]!.clear();
  });
  readonly #delays: PeerLatencySamples;

  /** @param unit - returns random numbers in [0, 1) */
  constructor(unit: () => number) {
    this.#delays = new PeerLatencySamples(unit);
  }

  /** @param delays - the delay of each replica, local one first; undefined if the local replica did not reply */
  addRead(observation: ReadObservation, delays: readonly NodeDelay[] | undefined, nowMs: number): void {
    const predict = this.#predict(observation, delays, nowMs);
    for (const tally of [this.totals, this.#slices[this.#window.at(nowMs)]!]) tally.addRead(observation, predict);
    if (delays !== undefined) this.#delays.addRead(delays);
  }

  addWrite(reached: WriteObservation, nowMs: number): void {
    for (const tally of [this.totals, this.#slices[this.#window.at(nowMs)]!]) tally.addWrite(reached);
  }

  /** Records the replica delays of a write coordinated by `writer`. */
  addTimed(writer: string, timed: TimedWrite): void {
    this.#delays.addWrite(writer, timed);
  }

  #predict(
    { lastWrite }: ReadObservation,
    delays: readonly NodeDelay[] | undefined,
    nowMs: number,
  ): StalenessPredictor {
    if (delays === undefined) return () => undefined;
    // Without a known write, the read cannot be stale.
    if (lastWrite === undefined) return () => 0;
    const replicas = delays.map(({ node }) => node);
    const chances = perLevel((level) => this.#delays.staleChance(level, lastWrite, replicas, nowMs));
    return (level) => chances[level];
  }

  /** Returns the statistics of the last {@link COUNTERFACTUAL_WINDOW_MS}. */
  sample(share: number, nowMs: number): Pick<LiveSample, 'counterfactual' | 'staleness'> {
    this.#window.at(nowMs);
    const tally = new CounterfactualTally();
    for (const slice of this.#slices) tally.merge(slice);
    const counterfactual = {
      share,
      windowSeconds: COUNTERFACTUAL_WINDOW_MS / 1_000,
      reads: tally.reads,
      writes: tally.writes,
      levels: LEVELS.map((level) => ({
        level,
        reads: tally.levels[level].reads.sample(),
        writes: tally.levels[level].writes.sample(),
      })),
      replicas: Array.from(tally.replicas, ([node, reads]) => ({ node, reads: reads.sample() })).sort((a, b) =>
        a.node < b.node ? -1 : 1,
      ),
    };
    return omitUnknownStaleRates({ counterfactual, staleness: tally.estimates() });
  }
}
