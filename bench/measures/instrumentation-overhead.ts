/** Measures the overhead of client instrumentation: metrics, a call hook and an event listener. */
import type { CallHook, Client } from '../../src/index.js';
import type { BenchCluster } from '../bench-cluster.js';
import { KeySequence } from '../load/key-sequence.js';
import { median } from '../median.js';
import { totalCpuMicros, measure, type Measurement, type MeasuredProcess } from '../measure.js';
import { clientOperations, type WorkloadData } from '../load/operations.js';
import { DEFAULT_CONCURRENCY, DEFAULT_VALUE_BYTES } from '../plan.js';
import { workloadNamed } from '../load/workloads.js';

interface InstrumentationPlan {
  /** Number of measurement pairs, with and without instrumentation. The order alternates between pairs. */
  readonly pairs: number;
  readonly sliceMs: number;
  readonly keys: number;
  readonly seed: number;
}

export interface InstrumentationResult {
  readonly pairs: number;
  /** Median throughput with (`watched`) and without instrumentation. */
  readonly opsPerSecond: { readonly unwatched: number; readonly watched: number };
  /** Median CPU time per call, summed over the client and nodes, or null if unavailable. */
  readonly cpuMicros: { readonly unwatched: number; readonly watched: number } | null;
  /** Median fraction of throughput lost to instrumentation. */
  readonly cost: number;
  /** Median fraction of CPU time spent on instrumentation, or null if unavailable. */
  readonly costByCpu: number | null;
}

export const DEFAULT_INSTRUMENTATION_PLAN = { pairs: 12, sliceMs: 1_000 };

/** The cheapest call, on which any overhead is most visible. */
const WORKLOAD = 'get-one';

export async function measureInstrumentation(
  target: BenchCluster,
  plan: InstrumentationPlan,
): Promise<InstrumentationResult> {
  const { space, values } = await target.load(DEFAULT_VALUE_BYTES, plan.keys, plan.seed);
  const material = { keys: new KeySequence(space, 'uniform', plan.seed), values, seed: plan.seed };
  const unwatched = await target.cluster.connect({ name: 'bench-unwatched', metrics: false });
  const tally = { calls: 0, failed: 0, totalMs: 0, events: 0 };
  const watched = await target.cluster.connect({ name: 'bench-watched', onCall: counting(tally) });
  watched.onEvent(() => (tally.events += 1));
  const pairs: Pair[] = [];
  // Run one extra pair of measurements (with and without instrumentation), because the first is a discarded warm-up.
  for (let pair = 0; pair <= plan.pairs; pair += 1) {
    const measured = await measurePair([unwatched, watched], pair % 2 === 0, material, plan.sliceMs, target.processes);
    // Discard the warm-up pair of measurements, and any pair in which one measurement completed no calls.
    if (pair > 0 && measured.unwatched.operations > 0 && measured.watched.operations > 0) pairs.push(measured);
  }
  await Promise.all([unwatched.close(), watched.close()]);
  if (pairs.length === 0) throw new Error('no call succeeded while measuring the instrumentation overhead');
  return resultOf(pairs);
}

interface Pair {
  readonly unwatched: Measurement;
  readonly watched: Measurement;
}

async function measurePair(
  clients: readonly [Client, Client],
  isStraight: boolean,
  material: WorkloadData,
  sliceMs: number,
  processes: readonly MeasuredProcess[],
): Promise<Pair> {
  const slice = (client: Client): Promise<Measurement> =>
    measure(clientOperations(client, workloadNamed(WORKLOAD), material), {
      concurrency: DEFAULT_CONCURRENCY,
      warmupMs: sliceMs / 10,
      measureMs: sliceMs,
      processes,
    });
  const first = await slice(clients[isStraight ? 0 : 1]);
  const second = await slice(clients[isStraight ? 1 : 0]);
  return isStraight ? { unwatched: first, watched: second } : { unwatched: second, watched: first };
}

/** A minimal metrics hook that reads an attribute, counts calls and sums their durations. */
function counting(tally: { calls: number; failed: number; totalMs: number }): CallHook {
  return ({ attributes }) => {
    const isRead = attributes['db.operation.name'] === 'get';
    return ({ durationMs, error }) => {
      if (isRead) tally.calls += 1;
      if (error !== undefined) tally.failed += 1;
      tally.totalMs += durationMs;
    };
  };
}

function resultOf(pairs: readonly Pair[]): InstrumentationResult {
  const throughput = (which: keyof Pair): number => median(pairs.map((pair) => pair[which].opsPerSecond));
  const costs = pairs.map((pair) => ({
    unwatched: totalCpuMicros(pair.unwatched.cpu),
    watched: totalCpuMicros(pair.watched.cpu),
  }));
  const known = costs.filter((cost): cost is Cpu => cost.unwatched !== null && cost.watched !== null);
  const cpu = (which: keyof Cpu): number => median(known.map((cost) => cost[which]));
  return {
    pairs: pairs.length,
    opsPerSecond: { unwatched: throughput('unwatched'), watched: throughput('watched') },
    cpuMicros: known.length === 0 ? null : { unwatched: cpu('unwatched'), watched: cpu('watched') },
    cost: median(pairs.map((pair) => 1 - pair.watched.opsPerSecond / pair.unwatched.opsPerSecond)),
    costByCpu: known.length === 0 ? null : median(known.map(({ unwatched, watched }) => 1 - unwatched / watched)),
  };
}

interface Cpu {
  readonly unwatched: number;
  readonly watched: number;
}

export function instrumentationLines({
  pairs,
  opsPerSecond,
  cpuMicros,
  cost,
  costByCpu,
}: InstrumentationResult): string[] {
  const perSecond = (ops: number): string => Math.round(ops).toLocaleString('en');
  const percent = (share: number): string => `${(share * 100).toFixed(1)} %`;
  const { unwatched, watched } = opsPerSecond;
  const lines = [
    `Client instrumentation (${WORKLOAD} with metrics, a call hook and a listener; ${pairs} pairs of runs):`,
    `  ${perSecond(unwatched)} ops/s plain, ${perSecond(watched)} instrumented: ${percent(cost)} less`,
  ];
  if (cpuMicros === null || costByCpu === null) return lines;
  const [before, after] = [cpuMicros.unwatched.toFixed(2), cpuMicros.watched.toFixed(2)];
  return [
    ...lines,
    `  ${before} µs of CPU time per call (client and nodes), ${after} instrumented: ${percent(costByCpu)} overhead`,
  ];
}
