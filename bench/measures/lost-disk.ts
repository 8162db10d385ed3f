/** How soon a node that has lost its disk is whole again where nobody calls, and in how much memory. */
import type { BenchOptions } from '../arguments.js';
import { BenchCluster } from '../bench-cluster.js';
import { residentMiB } from '../footprint.js';
import { VALUE_BYTES_USUAL } from '../plan.js';
import { thousands } from '../text/figures.js';

interface LostDisk {
  readonly keys: number;
  /** From the end of the old process until the new one votes. */
  readonly seconds: number;
  /** Of each node by then; the last one is new. */
  readonly memoryMiB: readonly number[];
}

export async function measureLostDisk({ keys, seed }: Pick<BenchOptions, 'keys' | 'seed'>): Promise<LostDisk> {
  await using bench = await BenchCluster.start({ nodes: 3 });
  const { space } = await bench.load(VALUE_BYTES_USUAL, keys, seed);
  const beganMs = performance.now();
  await bench.cluster.replace('n3');
  const seconds = (performance.now() - beganMs) / 1_000;
  return { keys: space.count, seconds, memoryMiB: bench.cluster.nodes.map(({ pid }) => residentMiB(pid)) };
}

export function lostDiskLines({ keys, seconds, memoryMiB }: LostDisk): string[] {
  return [
    `A node that lost ${thousands(keys)} keys voted again after ${seconds.toFixed(0)} s.`,
    `Memory of the nodes by then, the new one last: ${memoryMiB.map(thousands).join(', ')} MiB.`,
  ];
}
