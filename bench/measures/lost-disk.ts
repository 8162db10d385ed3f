/** Measures the time and memory that an idle cluster needs to recover a node that lost its disk. */
import type { BenchOptions } from '../arguments.js';
import { BenchCluster } from '../bench-cluster.js';
import { residentMiB } from '../resource-usage.js';
import { DEFAULT_VALUE_BYTES } from '../plan.js';
import { thousands } from '../text/number-format.js';

interface LostDisk {
  readonly keys: number;
  /** Time from stopping the old node until its replacement has recovered the data and counts towards quorums. */
  readonly seconds: number;
  /** Memory use of each node after recovery. The replaced node is last. */
  readonly memoryMiB: readonly number[];
}

export async function measureLostDisk({ keys, seed }: Pick<BenchOptions, 'keys' | 'seed'>): Promise<LostDisk> {
  await using bench = await BenchCluster.start({ nodes: 3 });
  const { space } = await bench.load(DEFAULT_VALUE_BYTES, keys, seed);
  const beganMs = performance.now();
  await bench.cluster.replace('n3');
  const seconds = (performance.now() - beganMs) / 1_000;
  return { keys: space.count, seconds, memoryMiB: bench.cluster.nodes.map(({ pid }) => residentMiB(pid)) };
}

export function lostDiskLines({ keys, seconds, memoryMiB }: LostDisk): string[] {
  return [
    `A node that lost ${thousands(keys)} keys recovered in ${seconds.toFixed(0)} s.`,
    `Memory per node after recovery (replaced node last): ${memoryMiB.map(thousands).join(', ')} MiB.`,
  ];
}
