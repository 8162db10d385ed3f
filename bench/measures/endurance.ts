/**
 * Soak test: overwrites the same keys, or transfers between them, at full speed and tracks throughput, memory and disk
 * use.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchOptions } from '../arguments.js';
import { BenchCluster } from '../bench-cluster.js';
import { folderMiB, residentMiB } from '../resource-usage.js';
import { KeySequence } from '../load/key-sequence.js';
import { clientOperations } from '../load/operations.js';
import { workloadNamed } from '../load/workloads.js';
import { measure, type Measurement } from '../measure.js';
import { DEFAULT_VALUE_BYTES } from '../plan.js';
import { cpuMicrosOf } from '../process-cpu.js';
import { alignedTable } from '../text/aligned-table.js';
import { errorCounts, milliseconds, thousands } from '../text/number-format.js';
import { Progress } from '../text/progress.js';
import { Transfers } from '../load/transfers.js';
import type { Operations } from '../../chaos/measure/closed-loop.js';

const CALLERS = 256;
/** End times of the first reporting intervals, in seconds. These intervals are short, to show the JIT warm-up. */
const FIRST_ENDS = [3, 6, 12, 30, 60];
const INTERVAL_SECONDS = 120;
const IDLE_SECONDS_MAX = 30;

interface Interval extends Measurement {
  readonly untilSeconds: number;
  /** The highest memory use of any node at the end of the interval. */
  readonly memoryMiB: number;
  readonly diskMiB: number;
}

interface Endurance {
  readonly workload: string;
  readonly stretches: readonly Interval[];
  /** CPU use of an idle node after the run, as a fraction of one core. */
  readonly idleShare: number;
}

type Options = Pick<BenchOptions, 'keys' | 'seed' | 'nodes' | 'replicas' | 'policy' | 'transfers'>;

export async function measureEndurance(minutes: number, options: Options): Promise<Endurance> {
  await using bench = await BenchCluster.start(options);
  const { nodes } = bench.cluster;
  const transfers = options.transfers === true ? new Transfers(bench.client, options.keys, options.seed) : undefined;
  const operations = transfers ?? (await overwrites(bench, options));
  const ends = endsUntil(minutes * 60);
  const progress = new Progress(ends.length);
  const stretches: Interval[] = [];
  for (const untilSeconds of ends) {
    const measureMs = (untilSeconds - (stretches.at(-1)?.untilSeconds ?? 0)) * 1_000;
    const measured = await measure(operations, {
      concurrency: CALLERS,
      warmupMs: 0,
      measureMs,
      processes: bench.processes,
    });
    bench.checkNodes();
    const memoryMiB = Math.max(...nodes.map(({ pid }) => residentMiB(pid)));
    const diskMiB = Math.max(...nodes.map(({ folder }) => folderMiB(folder)));
    stretches.push({ ...measured, untilSeconds, memoryMiB, diskMiB });
    progress.ended(`until ${untilSeconds} s`, measured);
  }
  progress.stop();
  await transfers?.audit();
  const workload = transfers === undefined ? 'QUORUM puts' : 'transfers';
  return { workload, stretches, idleShare: await idleShareOf(nodes[0]!.pid, Math.min(IDLE_SECONDS_MAX, minutes * 30)) };
}

async function overwrites(bench: BenchCluster, options: Options): Promise<Operations> {
  const { seed } = options;
  const { space, values } = await bench.load(DEFAULT_VALUE_BYTES, options.keys, seed);
  const keys = new KeySequence(space, 'uniform', seed);
  return clientOperations(bench.client, workloadNamed('put-quorum'), { keys, values, seed });
}

function endsUntil(seconds: number): number[] {
  const later = Array.from({ length: seconds / INTERVAL_SECONDS }, (_, i) => (i + 1) * INTERVAL_SECONDS);
  return [...[...FIRST_ENDS, ...later].filter((end) => end < seconds), seconds];
}

async function idleShareOf(pid: number, seconds: number): Promise<number> {
  await sleep(seconds * 1_000);
  const before = cpuMicrosOf(pid) ?? NaN;
  await sleep(seconds * 1_000);
  return ((cpuMicrosOf(pid) ?? NaN) - before) / (seconds * 1e6);
}

const COLUMNS = ['until s', 'ops/s', 'p99 ms', 'memory MiB', 'data folder MiB', 'errors'].map(
  (title) => [title, true] as const,
);

export function enduranceLines({ workload, stretches, idleShare }: Endurance): string[] {
  const cells = stretches.map(({ untilSeconds, opsPerSecond, latencyMs, memoryMiB, diskMiB, errors }) => [
    ...[untilSeconds, opsPerSecond].map(thousands),
    milliseconds(latencyMs.p99),
    ...[memoryMiB, diskMiB].map(thousands),
    errorCounts(errors).join(', '),
  ]);
  return [
    `${CALLERS} ${workload} in flight. Memory and disk use are the maximum over all nodes.`,
    '',
    ...alignedTable(COLUMNS, cells),
    '',
    `After the run, an idle node uses ${(idleShare * 100).toFixed(1)} % of a core.`,
  ];
}
