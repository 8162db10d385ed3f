/** Mergeable counters of the latency and staleness of sampled requests, per level and per replica. */
import type { ReadObservation, HypotheticalAnswer } from './counterfactual-read.js';
import { LatencyCounts } from './latency-counts.js';
import { LEVELS, perLevel, type Level } from '../level.js';
import type { Behind, CounterfactualReads, CounterfactualWrites, StalenessEstimate } from './live-sample.js';
import { StalenessCalibration } from './bounded-staleness.js';
import { freshnessOf, hasAllReplies } from './unverified-reads.js';

/** The milliseconds until enough replicas acknowledged a write for each consistency level; undefined if too few did. */
export type WriteObservation = Readonly<Record<Level, number | undefined>>;

class ReadLagTally {
  #sum = 0;
  #max = 0;

  add(amount: number): void {
    this.#sum += amount;
    this.#max = Math.max(this.#max, amount);
  }

  merge(other: ReadLagTally): void {
    this.#sum += other.#sum;
    this.#max = Math.max(this.#max, other.#max);
  }

  clear(): void {
    this.#sum = 0;
    this.#max = 0;
  }

  of(count: number): Behind {
    return count === 0 ? {} : { mean: this.#sum / count, max: this.#max };
  }
}

export class ReadTally {
  asked = 0;
  stale = 0;
  /** Answered reads that may have been stale, because a replica did not reply. */
  unverified = 0;
  #repairs = 0;
  readonly latency = new LatencyCounts();
  readonly #versionsBehind = new ReadLagTally();
  readonly #timeBehindMs = new ReadLagTally();

  get answered(): number {
    return this.latency.count;
  }

  add(answer: HypotheticalAnswer | undefined, isComplete: boolean): void {
    this.asked += 1;
    if (answer === undefined) return;
    this.latency.record(answer.latencyMs);
    if (answer.repairs) this.#repairs += 1;
    if (answer.stale === undefined) {
      if (!isComplete) this.unverified += 1;
      return;
    }
    this.stale += 1;
    this.#versionsBehind.add(answer.stale.versions);
    this.#timeBehindMs.add(answer.stale.ms);
  }

  merge(other: ReadTally): void {
    this.asked += other.asked;
    this.stale += other.stale;
    this.unverified += other.unverified;
    this.#repairs += other.#repairs;
    this.latency.add(other.latency);
    this.#versionsBehind.merge(other.#versionsBehind);
    this.#timeBehindMs.merge(other.#timeBehindMs);
  }

  clear(): void {
    this.asked = 0;
    this.stale = 0;
    this.unverified = 0;
    this.#repairs = 0;
    this.latency.clear();
    this.#versionsBehind.clear();
    this.#timeBehindMs.clear();
  }

  sample(): CounterfactualReads {
    const { asked, answered, stale } = this;
    return {
      asked,
      answered,
      stale,
      staleShare: answered === 0 ? undefined : stale / answered,
      versionsBehind: this.#versionsBehind.of(stale),
      msBehind: this.#timeBehindMs.of(stale),
      latency: this.latency.latency(),
      repairs: this.#repairs,
    };
  }
}

class WriteTally {
  asked = 0;
  readonly latency = new LatencyCounts();

  add(reachedMs: number | undefined): void {
    this.asked += 1;
    if (reachedMs !== undefined) this.latency.record(reachedMs);
  }

  merge(other: WriteTally): void {
    this.asked += other.asked;
    this.latency.add(other.latency);
  }

  clear(): void {
    this.asked = 0;
    this.latency.clear();
  }

  sample(): CounterfactualWrites {
    return { asked: this.asked, answered: this.latency.count, latency: this.latency.latency() };
  }
}

interface LevelTally {
  readonly reads: ReadTally;
  readonly writes: WriteTally;
  readonly calibration: StalenessCalibration;
}

/** Returns the predicted probability of a stale read at this level, or undefined without enough data. */
export type StalenessPredictor = (level: Level) => number | undefined;

export class CounterfactualTally {
  readonly levels = perLevel((): LevelTally => ({
    reads: new ReadTally(),
    writes: new WriteTally(),
    calibration: new StalenessCalibration(),
  }));
  /** Read counters by node id. */
  readonly replicas = new Map<string, ReadTally>();
  /** Counts of the replies that clients actually received, by requested level. */
  readonly actual = perLevel(() => ({ fresh: 0, stale: 0, unverified: 0 }));
  reads = 0;
  writes = 0;

  addRead(observation: ReadObservation, predict: StalenessPredictor): void {
    const { levels, replicas, actual, lastWrite } = observation;
    const isComplete = hasAllReplies(observation);
    this.reads += 1;
    if (actual !== undefined) this.actual[actual.level][freshnessOf(actual.isStale, observation)] += 1;
    for (const level of LEVELS) {
      const answer = levels[level];
      this.levels[level].reads.add(answer, isComplete);
      const predicted = predict(level);
      if (answer !== undefined && predicted !== undefined)
        this.levels[level].calibration.add(lastWrite?.msAgo ?? Infinity, predicted, answer.stale !== undefined);
    }
    for (const { node, answer } of replicas) this.#tallyOfReplica(node).add(answer, isComplete);
  }

  addWrite(reached: WriteObservation): void {
    this.writes += 1;
    for (const level of LEVELS) this.levels[level].writes.add(reached[level]);
  }

  merge(other: CounterfactualTally): void {
    this.reads += other.reads;
    this.writes += other.writes;
    for (const level of LEVELS) {
      const { reads, writes, calibration } = other.levels[level];
      this.levels[level].reads.merge(reads);
      this.levels[level].writes.merge(writes);
      this.levels[level].calibration.merge(calibration);
      this.actual[level].fresh += other.actual[level].fresh;
      this.actual[level].stale += other.actual[level].stale;
      this.actual[level].unverified += other.actual[level].unverified;
    }
    for (const [node, tally] of other.replicas) this.#tallyOfReplica(node).merge(tally);
  }

  clear(): void {
    this.reads = 0;
    this.writes = 0;
    for (const { reads, writes, calibration } of Object.values(this.levels)) {
      reads.clear();
      writes.clear();
      calibration.clear();
    }
    for (const tally of this.replicas.values()) tally.clear();
    for (const answers of Object.values(this.actual)) Object.assign(answers, { fresh: 0, stale: 0, unverified: 0 });
  }

  estimates(): StalenessEstimate[] {
    return LEVELS.map((level) => this.levels[level].calibration.estimate(level));
  }

  #tallyOfReplica(node: string): ReadTally {
    let tally = this.replicas.get(node);
    if (tally === undefined) this.replicas.set(node, (tally = new ReadTally()));
    return tally;
  }
}
