/** Measures how long a killed node takes to serve requests again and to rebuild its Merkle trees. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchOptions } from '../arguments.js';
import { BenchCluster } from '../bench-cluster.js';
import { DEFAULT_VALUE_BYTES } from '../plan.js';

interface Startup {
  readonly keys: number;
  readonly runs: readonly StartupRun[];
}

interface StartupRun {
  /** Time from starting the process until it reports ready. */
  readonly readyMs: number;
  /** Time for a new client to connect and complete its first read. */
  readonly firstReadMs: number;
  /** Time until the Merkle trees are built. The node serves requests during the build. */
  readonly treesMs: number;
}

const RUNS = 3;
const TREES_TIMEOUT_MS = 120_000;
const POLL_MS = 100;

/**
 * Measures restart times. The cluster has one node, so that it holds every key, and uses the low-latency policy PC/EL
 * to preload quickly.
 */
export async function measureStartup(
  { keys, seed }: Pick<BenchOptions, 'keys' | 'seed'>,
  runs = RUNS,
): Promise<Startup> {
  await using target = await BenchCluster.start({ nodes: 1, replicas: 1, policy: 'PC/EL' });
  const { space } = await target.load(DEFAULT_VALUE_BYTES, keys, seed);
  const measured: StartupRun[] = [];
  for (let run = 0; run < runs; run += 1) measured.push(await measureRestart(target, space.name(space.count - 1)));
  return { keys: space.count, runs: measured };
}

export function startupLines({ keys, runs }: Startup): string[] {
  const rows = runs.map(
    ({ readyMs, firstReadMs, treesMs }) =>
      `ready after ${seconds(readyMs)}, first read ${firstReadMs.toFixed(0)} ms, Merkle trees built after ${seconds(treesMs)}`,
  );
  return [`A node with ${keys} keys, killed and started again:`, '', ...rows];
}

async function measureRestart({ cluster }: BenchCluster, key: string): Promise<StartupRun> {
  await cluster.kill('n1');
  const begun = performance.now();
  await cluster.restart('n1');
  const readyMs = performance.now() - begun;
  const client = await cluster.connect();
  const read = await client.get(key, { level: 'ONE' });
  if (!read.found) throw new Error(`${key} is gone after a restart`);
  const firstReadMs = performance.now() - begun - readyMs;
  await client.close();
  const admin = await cluster.admin();
  for (;;) {
    const [node] = await admin.status();
    const treesMs = performance.now() - begun;
    if (node?.report?.repair.treesComplete === true) return { readyMs, firstReadMs, treesMs };
    if (treesMs > TREES_TIMEOUT_MS)
      throw new Error(`The restarted node did not build its Merkle trees within ${TREES_TIMEOUT_MS} ms`);
    await sleep(POLL_MS);
  }
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(2)} s`;
}
