/** Measures how range reads depend on the size of the store and on deleted keys. */
import { execFile } from 'node:child_process';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { currentLoad, machineFacts, machineWarnings, type MachineFacts } from '../../chaos/measure/machine.js';
import { SeededRandom } from '../../chaos/measure/seeded-random.js';
import type { Client } from '../../src/index.js';
import type { BenchOptions } from '../arguments.js';
import { BenchCluster } from '../bench-cluster.js';
import { PAGE_ITEMS } from '../load/compared-workloads.js';
import type { Operations } from '../../chaos/measure/closed-loop.js';
import { Values } from '../load/operations.js';
import { measure, totalCpuMicros } from '../measure.js';
import { median } from '../median.js';
import { DEFAULT_VALUE_BYTES } from '../plan.js';
import { residentMiB } from '../resource-usage.js';
import { errorCounts, thousands } from '../text/number-format.js';
import { Progress } from '../text/progress.js';

export interface MemoryUse {
  readonly beforeMiB: number;
  readonly peakMiB: number;
}

interface FullScan {
  readonly keys: number;
  readonly seconds: number;
  readonly client: MemoryUse;
  /** The node whose resident memory grew the most. */
  readonly node: MemoryUse;
}

interface SizeResult {
  readonly keys: number;
  /** One caller reads pages that start at random keys. `cpuMicros` is the total of the client and all nodes. */
  readonly page: { readonly p50Ms: number; readonly p99Ms: number; readonly cpuMicros: number | null };
  readonly scan: FullScan;
}

/** Times to the first live item of a prefix. */
interface HeadResult {
  readonly deleted: number;
  /** The median under a prefix without deleted keys. */
  readonly freshMs: number;
  readonly firstMs: number;
  /** The median of the scans after the first. */
  readonly repeatedMs: number;
}

export interface ScansResult {
  readonly machine: MachineFacts;
  readonly warnings: readonly string[];
  readonly sizes: readonly [small: SizeResult, large: SizeResult];
  readonly head: HeadResult;
}

type ScansOptions = Pick<BenchOptions, 'keys' | 'deleted' | 'seconds' | 'warmup' | 'seed'>;

const PROGRAM = fileURLToPath(new URL('./scan-program.js', import.meta.url));
const PREFIX = 'scan/';
const QUORUM = { level: 'QUORUM', timeoutMs: 30_000 } as const;
const SIZE_RATIO = 10;
const WRITERS = 256;
/** Keys that are written per progress step. */
const STEP_KEYS = 50_000;
const HEAD_RUNS = 21;
const MEMORY_PERIOD_MS = 20;

const keyOf = (prefix: string, index: number): string => prefix + String(index).padStart(8, '0');

export async function measureScans(options: ScansOptions): Promise<ScansResult> {
  const { keys, deleted } = options;
  const machine = machineFacts(tmpdir(), currentLoad());
  const few = Math.ceil(keys / SIZE_RATIO);
  const writeSteps = [deleted, few, keys - few].reduce((sum, count) => sum + Math.ceil(count / STEP_KEYS), 0);
  const progress = new Progress(writeSteps + 4);
  try {
    const head = await measureHead(deleted, progress);
    await using bench = await BenchCluster.start({ nodes: 3 });
    const values = new Values(DEFAULT_VALUE_BYTES, options.seed);
    const grow = async (from: number, to: number): Promise<SizeResult> => {
      await writeKeys('writing', [from, to], progress, (at) =>
        bench.client.put(keyOf(PREFIX, at), values.next(), QUORUM),
      );
      const page = await measurePages(bench, { ...options, keys: to }, progress);
      return { keys: to, page, scan: await measureFullScan(bench, to, progress) };
    };
    const sizes = [await grow(0, few), await grow(few, keys)] as const;
    return { machine, warnings: machineWarnings(machine), sizes, head };
  } finally {
    progress.stop();
  }
}

async function measurePages(
  { client, processes }: BenchCluster,
  { keys, seed, seconds, warmup }: ScansOptions,
  progress: Progress,
): Promise<SizeResult['page']> {
  const title = `pages of ${thousands(keys)} keys`;
  progress.begins(title);
  const random = new SeededRandom(seed);
  const limit = Math.min(keys, PAGE_ITEMS);
  const pages: Operations = {
    start: async () => {
      const from = keyOf(PREFIX, random.below(keys - limit + 1));
      return (await client.page({ ...QUORUM, prefix: PREFIX, from, limit })).items.length;
    },
    isRight: (count) => count === limit,
  };
  const measured = await measure(pages, {
    concurrency: 1,
    warmupMs: warmup * 1_000,
    measureMs: seconds * 1_000,
    processes,
  });
  const errors = errorCounts(measured.errors);
  if (errors.length > 0) throw new Error(`Reading ${title} failed: ${errors.join(', ')}.`);
  progress.ended(title, measured);
  return { p50Ms: measured.latencyMs.p50, p99Ms: measured.latencyMs.p99, cpuMicros: totalCpuMicros(measured.cpu) };
}

async function measureFullScan(bench: BenchCluster, keys: number, progress: Progress): Promise<FullScan> {
  const title = `full scan of ${thousands(keys)} keys`;
  progress.begins(title);
  const nodes = bench.cluster.nodes.map(({ pid }) => ({ pid, beforeMiB: residentMiB(pid), peakMiB: 0 }));
  const sample = (): void => {
    for (const node of nodes) node.peakMiB = Math.max(node.peakMiB, node.beforeMiB, residentMiB(node.pid));
  };
  const sampler = setInterval(() => {
    try {
      sample();
    } catch {
      // A node has exited, which `checkNodes` reports after the scan.
    }
  }, MEMORY_PERIOD_MS);
  const scanning = promisify(execFile)(process.execPath, [PROGRAM, PREFIX, ...bench.cluster.addresses]);
  const { stdout } = await scanning.finally(() => clearInterval(sampler));
  bench.checkNodes();
  sample();
  const scan = JSON.parse(stdout) as Omit<FullScan, 'node'>;
  if (scan.keys !== keys) throw new Error(`The ${title} returned ${thousands(scan.keys)} keys.`);
  progress.ended(title, { opsPerSecond: keys / scan.seconds });
  const { beforeMiB, peakMiB } = nodes.sort((a, b) => b.peakMiB - b.beforeMiB - (a.peakMiB - a.beforeMiB))[0]!;
  return { ...scan, node: { beforeMiB, peakMiB } };
}

/** Models a queue whose consumed jobs are deleted. It has its own cluster, so its tombstones affect nothing else. */
async function measureHead(deleted: number, progress: Progress): Promise<HeadResult> {
  await using bench = await BenchCluster.start({ nodes: 3 });
  const { client } = bench;
  const [fresh, queue] = ['fresh/', 'queue/'];
  await writeKeys('writing and deleting', [0, deleted], progress, async (index) => {
    await client.put(keyOf(queue, index), index, QUORUM);
    await client.delete(keyOf(queue, index), QUORUM);
  });
  for (const prefix of [fresh, queue]) await client.put(keyOf(prefix, deleted), 'live', QUORUM);
  const timeOf = (prefix: string): Promise<number> => timeToFirst(client, prefix, keyOf(prefix, deleted));
  for (let run = 0; run < HEAD_RUNS; run += 1) await timeOf(fresh);
  const firstMs = await timeOf(queue);
  const [freshTimes, queueTimes]: [number[], number[]] = [[], []];
  for (let run = 0; run < HEAD_RUNS; run += 1) {
    freshTimes.push(await timeOf(fresh));
    queueTimes.push(await timeOf(queue));
  }
  return { deleted, freshMs: median(freshTimes), firstMs, repeatedMs: median(queueTimes) };
}

async function timeToFirst(client: Client, prefix: string, expected: string): Promise<number> {
  const beganMs = performance.now();
  for await (const { key } of client.scan({ ...QUORUM, prefix })) {
    if (key !== expected) throw new Error(`A scan of ${prefix} returned the deleted key ${key}.`);
    return performance.now() - beganMs;
  }
  throw new Error(`A scan of ${prefix} did not return ${expected}.`);
}

async function writeKeys(
  action: string,
  [from, to]: readonly [number, number],
  progress: Progress,
  write: (index: number) => Promise<unknown>,
): Promise<void> {
  for (let first = from; first < to; first += STEP_KEYS) {
    const end = Math.min(to, first + STEP_KEYS);
    const title = `${action} keys up to ${thousands(end)}`;
    progress.begins(title);
    const beganMs = performance.now();
    let next = first;
    const writer = async (): Promise<void> => {
      while (next < end) await write(next++);
    };
    await Promise.all(Array.from({ length: WRITERS }, writer));
    progress.ended(title, { opsPerSecond: ((end - first) * 1_000) / (performance.now() - beganMs) });
  }
}
