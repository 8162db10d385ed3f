/** Measures watch notification latency with 1 and 1,000 watchers of one prefix on one client. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../src/index.js';
import type { BenchOptions } from '../arguments.js';
import { BenchCluster } from '../bench-cluster.js';
import { quantile } from '../median.js';

const WRITES = 400;
const PAUSE_MS = 5;
const MANY = 1_000;
/** One key per write, so that no notifications are coalesced. */
const KEYS = 400;
const PREFIX = 'bench/changes/';

interface WatchLatency {
  readonly watchers: number;
  readonly writes: number;
  /** Median milliseconds from the acknowledgement of a write until the last watcher is notified of it. */
  readonly p50: number;
  readonly p99: number;
}

export async function measureWatchLatency(
  options: Pick<BenchOptions, 'nodes' | 'replicas' | 'policy'>,
): Promise<WatchLatency[]> {
  await using bench = await BenchCluster.start(options);
  const results: WatchLatency[] = [];
  for (const watchers of [1, MANY]) results.push(await measureWatchers(bench.client, watchers));
  return results;
}

async function measureWatchers(client: Client, watchers: number): Promise<WatchLatency> {
  const watches = Array.from({ length: watchers }, () => client.watch<number>({ prefix: PREFIX }));
  await Promise.all(watches.map((watch) => watch.begun));
  const notifiedAt = new Map<string, number>();
  const heard = watches.map(async (watch) => {
    let left = WRITES;
    for await (const { key } of watch) {
      notifiedAt.set(key, performance.now());
      left -= 1;
      if (left === 0) break;
    }
  });
  const writtenAt = new Map<string, number>();
  for (let write = 0; write < WRITES; write += 1) {
    const key = `${PREFIX}${watchers}/${write % KEYS}`;
    await client.put(key, write, { level: 'QUORUM' });
    writtenAt.set(key, performance.now());
    await sleep(PAUSE_MS);
  }
  await Promise.all(heard);
  // Clamp latencies at zero, because a notification can arrive before the write's acknowledgement.
  const tookMs = [...writtenAt].map(([key, atMs]) => Math.max(0, notifiedAt.get(key)! - atMs));
  return { watchers, writes: WRITES, p50: quantile(tookMs, 0.5), p99: quantile(tookMs, 0.99) };
}

export function watchLatencyLines(results: readonly WatchLatency[]): string[] {
  return results.map(
    ({ watchers, p50, p99 }) =>
      `${watchers === 1 ? 'one watcher' : `the last of ${watchers} watchers`} receives a change ${p50.toFixed(1)} ms after it is ` +
      `acknowledged (median; p99 ${p99.toFixed(1)} ms)`,
  );
}
