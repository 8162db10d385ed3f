/** Measures one busy key: failed puts through each interface, and `increment` against `update`. */
import { fork, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { startCluster, type LocalCluster } from '../../cluster/index.js';
import type { BenchOptions } from '../arguments.js';
import { Progress } from '../text/progress.js';
import type { CounterCounts, CounterTask } from './counter-client.js';
import { countPutFailures, INTERFACES, WRITERS, type PutCounts } from './put-failures.js';

const PROGRAM = fileURLToPath(new URL('./counter-client.js', import.meta.url));
const PROCESSES = 8;
const CALLS = ['update', 'increment'] as const;
const TARGET_RATIO = 5;

interface CounterRate {
  readonly call: CounterTask['call'];
  readonly opsPerSecond: number;
  readonly failed: number;
}

interface HotKey {
  readonly puts: readonly PutCounts[];
  readonly counters: readonly CounterRate[];
}

export async function measureHotKey(options: Pick<BenchOptions, 'seconds' | 'puts' | 'policy'>): Promise<HotKey> {
  const { seconds, policy } = options;
  const cluster = await startCluster({ policy });
  const progress = new Progress(Object.keys(INTERFACES).length + CALLS.length);
  try {
    const puts: PutCounts[] = [];
    for (const via of Object.keys(INTERFACES)) {
      progress.begins(via);
      const counts = await countPutFailures(cluster, via, seconds, options.puts);
      puts.push(counts);
      progress.ended(via, { opsPerSecond: counts.putsPerSecond });
    }
    return { puts, counters: await measureCounters(cluster, seconds, progress) };
  } finally {
    progress.stop();
    await cluster.stop();
  }
}

async function measureCounters(cluster: LocalCluster, seconds: number, progress: Progress): Promise<CounterRate[]> {
  const children = Array.from({ length: PROCESSES }, () => fork(PROGRAM, cluster.addresses));
  try {
    await Promise.all(children.map(nextMessage));
    const rates: CounterRate[] = [];
    for (const call of CALLS) {
      progress.begins(call);
      // The first run is the warm-up.
      await runTask(children, { call, seconds });
      const rate = await runTask(children, { call, seconds });
      rates.push(rate);
      progress.ended(call, rate);
    }
    return rates;
  } finally {
    for (const child of children) child.kill();
  }
}

async function runTask(children: readonly ChildProcess[], task: CounterTask): Promise<CounterRate> {
  const startedMs = performance.now();
  for (const child of children) child.send(task);
  const counts = (await Promise.all(children.map(nextMessage))) as CounterCounts[];
  const total = (field: keyof CounterCounts): number => counts.reduce((sum, count) => sum + count[field], 0);
  const opsPerSecond = (total('succeeded') * 1_000) / (performance.now() - startedMs);
  return { call: task.call, opsPerSecond, failed: total('failed') };
}

function nextMessage(child: ChildProcess): Promise<unknown> {
  return new Promise((resolve, reject) => {
    child.once('message', resolve);
    child.once('exit', (code) => reject(new Error(`A client process ended during the run, with exit code ${code}.`)));
  });
}

export function hotKeyLines({ puts, counters }: HotKey): string[] {
  const ratio = counters[1]!.opsPerSecond / counters[0]!.opsPerSecond;
  return [
    `Puts to one key from ${WRITERS} writers:`,
    ...puts.flatMap(putLines),
    `One counter, ${PROCESSES} client processes with one call in flight each:`,
    ...counters.map(
      ({ call, opsPerSecond, failed }) => `  ${call}: ${Math.round(opsPerSecond)} a second, ${failed} failed`,
    ),
    `increment reaches ${ratio.toFixed(1)} times the rate of update (target: ${TARGET_RATIO}).`,
  ];
}

function putLines({ via, puts, putsPerSecond, errors }: PutCounts): string[] {
  const failed = Object.values(errors).reduce((sum, count) => sum + count, 0);
  return [
    `  ${via}: ${Math.round(putsPerSecond)} a second, ${failed} of ${puts} failed`,
    ...Object.entries(errors).map(([message, count]) => `    ${count} times: ${message}`),
  ];
}
