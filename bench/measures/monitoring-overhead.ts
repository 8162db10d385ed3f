/**
 * Measures the CPU overhead of live monitoring and of counterfactual sampling, which estimates how requests would have
 * performed at other consistency levels. Two clusters run the same fixed-rate load concurrently, one with both features
 * and one with neither. Sampling runs at its rate limit, so the overhead is reported as a fraction of a core instead of
 * per request.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ClusterWatch } from '../../src/adapters/grpc/admin/cluster-watch.js';
import { systemClock } from '../../src/adapters/system/system-clock.js';
import { COUNTERFACTUALS_PER_SECOND_MAX } from '../../src/core/defaults.js';
import type { BenchOptions } from '../arguments.js';
import { BenchCluster } from '../bench-cluster.js';
import { median, quantile } from '../median.js';
import { DEFAULT_VALUE_BYTES } from '../plan.js';
import { cpuMicrosOf } from '../process-cpu.js';

interface LiveCost {
  readonly rounds: number;
  readonly seconds: number;
  /** Gets per second on each cluster. The put rate is the same. */
  readonly perSecond: number;
  /** Reads plus writes sampled per second on the monitored cluster. */
  readonly sampledPerSecond: number;
  /** Median CPU use per node as a fraction of one core, or null if unavailable. */
  readonly coreShare: { readonly plain: number | null; readonly watched: number | null };
  /** Extra CPU use of a monitored node, as a fraction of one core. `spread` is half its interquartile range. */
  readonly cost: number | null;
  readonly spread: number | null;
}

const ROUNDS = 10;
/** Send this many times more requests than the nodes may sample, so that request sampling runs at its rate limit. */
const LOAD_FACTOR = 2;
const TICK_MS = 20;
const WARMUP_MS = 3_000;

type Options = Pick<BenchOptions, 'seconds' | 'keys' | 'seed' | 'nodes' | 'replicas' | 'policy'>;

export async function measureLiveCost(options: Options, rounds = ROUNDS): Promise<LiveCost> {
  await using plain = await BenchCluster.start({ ...options, counterfactuals: 0 });
  await using watched = await BenchCluster.start({ ...options, counterfactuals: 1 });
  const watch = new ClusterWatch({ nodes: watched.cluster.nodes, clock: systemClock });
  const perSecond = COUNTERFACTUALS_PER_SECOND_MAX * LOAD_FACTOR * options.nodes;
  const loads = await Promise.all([plain, watched].map((target) => PacedLoad.start(target, options, perSecond)));
  try {
    await sleep(WARMUP_MS);
    const shares: (readonly [plain: number, watched: number])[] = [];
    for (let round = 0; round < rounds; round += 1) {
      const [without, having] = await coreShares([plain, watched], options.seconds);
      if (without != null && having != null) shares.push([without, having]);
    }
    const { reads, writes, windowSeconds } = watch.now().counterfactual;
    const elapsed = Math.min(windowSeconds, WARMUP_MS / 1_000 + rounds * options.seconds);
    return {
      rounds,
      seconds: options.seconds,
      perSecond,
      sampledPerSecond: elapsed > 0 ? (reads + writes) / elapsed : 0,
      coreShare: { plain: medianOf(shares.map(([one]) => one)), watched: medianOf(shares.map(([, one]) => one)) },
      cost: medianOf(shares.map(([without, having]) => having - without)),
      spread: spreadOf(shares.map(([without, having]) => having - without)),
    };
  } finally {
    watch.stop();
    await Promise.all(loads.map((load) => load.stop()));
  }
}

/** Sends QUORUM gets and puts at a fixed rate and ignores failures. */
class PacedLoad {
  readonly #under = new Set<Promise<unknown>>();
  readonly #timer: NodeJS.Timeout;

  static async start(target: BenchCluster, { keys, seed }: Options, perSecond: number): Promise<PacedLoad> {
    const { space, values } = await target.load(DEFAULT_VALUE_BYTES, keys, seed);
    let next = 0;
    return new PacedLoad(perSecond, () => {
      const key = space.name((next += 1) % space.count);
      return [target.client.get(key, { level: 'QUORUM' }), target.client.put(key, values.next(), { level: 'QUORUM' })];
    });
  }

  private constructor(perSecond: number, pair: () => Promise<unknown>[]) {
    const startedMs = performance.now();
    let done = 0;
    this.#timer = setInterval(() => {
      for (const due = ((performance.now() - startedMs) / 1_000) * perSecond; done < due; done += 1)
        for (const call of pair()) this.#follow(call);
    }, TICK_MS);
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#under);
  }

  #follow(call: Promise<unknown>): void {
    const ended: Promise<unknown> = call.catch(() => undefined).finally(() => this.#under.delete(ended));
    this.#under.add(ended);
  }
}

/** Returns each cluster's mean CPU use per node over the same interval, as a fraction of one core. */
async function coreShares(targets: readonly BenchCluster[], seconds: number): Promise<(number | null)[]> {
  const read = (): (number | null)[] => targets.map(nodeMicros);
  const [before, sinceMs] = [read(), performance.now()];
  await sleep(seconds * 1_000);
  const [after, elapsedMicros] = [read(), (performance.now() - sinceMs) * 1_000];
  return targets.map((target, index) => {
    const [from, to] = [before[index] ?? null, after[index] ?? null];
    return from === null || to === null ? null : (to - from) / elapsedMicros / target.cluster.nodes.length;
  });
}

function nodeMicros({ cluster }: BenchCluster): number | null {
  const micros = cluster.nodes.map(({ pid }) => cpuMicrosOf(pid));
  return micros.includes(null) ? null : micros.reduce<number>((sum, one) => sum + (one ?? 0), 0);
}

export function liveCostLines({
  perSecond,
  sampledPerSecond,
  coreShare,
  cost,
  spread,
  rounds,
  seconds,
}: LiveCost): string[] {
  const known = coreShare.plain !== null && coreShare.watched !== null && cost !== null && spread !== null;
  return [
    `${perSecond} gets and ${perSecond} puts per second at QUORUM, on two clusters concurrently, ${rounds} rounds of ${seconds} s;`,
    `one cluster is monitored and samples at its maximum rate: ${Math.round(sampledPerSecond)} requests per second.`,
    known
      ? `A node uses ${percent(coreShare.plain)} of a core, a monitored one ${percent(coreShare.watched)}: ` +
        `${percent(cost)} of a core more (± ${percent(spread)}).`
      : 'CPU time is unavailable on this system.',
  ];
}

function percent(share: number | null): string {
  return `${((share ?? 0) * 100).toFixed(2)} %`;
}

function medianOf(values: readonly number[]): number | null {
  return values.length === 0 ? null : median(values);
}

function spreadOf(values: readonly number[]): number | null {
  return values.length === 0 ? null : (quantile(values, 0.75) - quantile(values, 0.25)) / 2;
}
