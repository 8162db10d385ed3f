/**
 * Measures gateway cache hits, revalidations and misses. Health check requests provide the upper bound for HTTP
 * throughput.
 */
import { Agent, get } from 'node:http';
import type { BenchOptions } from '../arguments.js';
import { GATEWAY_KEYS_MAX } from '../modes.js';
import { BenchCluster } from '../bench-cluster.js';
import { CommandProcess } from '../command-process.js';
import type { Operations } from '../../chaos/measure/closed-loop.js';
import { KeySequence } from '../load/key-sequence.js';
import { totalCpuMicros, measure, type Measurement } from '../measure.js';
import { Progress } from '../text/progress.js';
import { micros, share, thousands } from '../text/number-format.js';

interface EdgeCosts {
  readonly concurrency: number;
  /** The upper bound on HTTP throughput: the mean rate of GET /healthz before and after the cache measurements. */
  readonly ceilingOpsPerSecond: number;
  readonly rows: readonly EdgeRow[];
}

interface EdgeRow {
  readonly way: CacheOutcome;
  readonly valueBytes: number;
  readonly measured: Measurement;
}

/**
 * `given` is a cache hit, `validated` a revalidation of an unchanged value, and `fetched` a read that bypasses the
 * cache.
 */
export const CACHE_OUTCOMES = ['given', 'validated', 'fetched'] as const;
type CacheOutcome = (typeof CACHE_OUTCOMES)[number];

type Options = Pick<BenchOptions, 'seconds' | 'keys' | 'seed'>;

const SIZES = [100, 16 * 1024] as const;
const CONCURRENCY = 64;

const HEADERS: Readonly<Record<CacheOutcome, Readonly<Record<string, string>>>> = {
  given: {},
  validated: { 'cache-control': 'no-cache' },
  fetched: { 'cache-control': 'no-store' },
};

export async function measureEdge(options: Options): Promise<EdgeCosts> {
  await using store = await BenchCluster.start({ nodes: 3, replicas: 3, policy: 'PC/EC' });
  await using gateway = await CommandProcess.start('gateway', '--cluster', store.cluster.file, '--max-age', '1h');
  let agent = new Agent();
  const progress = new Progress((SIZES.length + 1) * CACHE_OUTCOMES.length + 2);
  const processes = [...store.processes, { name: 'gateway', pid: gateway.pid }];
  const run = async (title: string, operations: Operations): Promise<Measurement> => {
    progress.begins(title);
    // Use new connections, because the gateway closes those that were idle during preloading.
    agent.destroy();
    agent = new Agent({ keepAlive: true, maxSockets: CONCURRENCY });
    const measureMs = options.seconds * 1_000;
    const measured = await measure(operations, { concurrency: CONCURRENCY, warmupMs: measureMs, measureMs, processes });
    progress.ended(title, measured);
    return measured;
  };
  const ceiling = (): Promise<Measurement> =>
    run('HTTP alone', {
      start: () => answer(agent, `${gateway.address}/healthz`, {}),
      isRight: (bytes) => bytes !== 0,
    });
  try {
    const readAll = async (valueBytes: number, title = ''): Promise<EdgeRow[]> => {
      const { space } = await store.load(valueBytes, Math.min(options.keys, GATEWAY_KEYS_MAX), options.seed);
      const keys = new KeySequence(space, 'zipfian', options.seed);
      const rows: EdgeRow[] = [];
      for (const way of CACHE_OUTCOMES) {
        const start = (): Promise<number> =>
          answer(agent, `${gateway.address}/kv/${encodeURIComponent(keys.next())}`, HEADERS[way]);
        const isRight = (bytes: unknown): boolean => bytes === valueBytes;
        rows.push({ way, valueBytes, measured: await run(`${title}${way}, ${valueBytes} B`, { start, isRight }) });
      }
      return rows;
    };
    // Warm up the JIT compiler, or the first measurement would be too slow.
    await readAll(SIZES[0], 'warming up: ');
    const before = await ceiling();
    const rows = [...(await readAll(SIZES[0])), ...(await readAll(SIZES[1]))];
    const after = await ceiling();
    return {
      concurrency: CONCURRENCY,
      ceilingOpsPerSecond: (before.opsPerSecond + after.opsPerSecond) / 2,
      rows,
    };
  } finally {
    progress.stop();
    agent.destroy();
  }
}

export function edgeLines({ concurrency, ceilingOpsPerSecond, rows }: EdgeCosts): string[] {
  const line = ({ way, valueBytes, measured }: EdgeRow): string => {
    const { opsPerSecond, latencyMs, cpu } = measured;
    const of = (process: (name: string) => boolean): number | null =>
      totalCpuMicros(cpu.filter(({ name }) => process(name)));
    const gateway = of((name) => name === 'gateway');
    const nodes = of((name) => name !== 'gateway' && name !== 'client');
    return (
      `| ${way} | ${valueBytes} | ${thousands(opsPerSecond)} | ${share(opsPerSecond / ceilingOpsPerSecond)} | ` +
      `${latencyMs.p50.toFixed(1)} | ${latencyMs.p99.toFixed(1)} | ${micros(gateway)} | ${micros(nodes)} |`
    );
  };
  return [
    `HTTP alone: ${thousands(ceilingOpsPerSecond)} requests/s with ${concurrency} in flight.`,
    '',
    '| read | bytes | requests/s | of HTTP alone | p50 ms | p99 ms | gateway µs | nodes µs |',
    '| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: |',
    ...rows.map(line),
  ];
}

/** Resolves with the body's length in bytes. Rejects unless the status is 200. */
function answer(agent: Agent, url: string, headers: Readonly<Record<string, string>>): Promise<number> {
  return new Promise((resolve, reject) => {
    get(url, { agent, headers }, (response) => {
      let bytes = 0;
      response.on('data', (part: Buffer) => (bytes += part.length));
      response.once('error', reject).once('end', () => {
        if (response.statusCode === 200) resolve(bytes);
        else reject(new Error(`the gateway returned status ${response.statusCode ?? 'unknown'}`));
      });
    }).once('error', reject);
  });
}
