/** Runs a workload on a new cluster, and returns its costs per call. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import { AntiEntropy } from '../../src/node/repair/anti-entropy.js';
import { CountedCluster } from './counted-cluster.js';
import { ROUND_TRIP_MS } from './counted-network.js';
import { countLevelCalls } from './counted-storage.js';
import { countsOf, type Column, type Counts } from './counts.js';
import { EventLoop } from './event-loop.js';
import type { Workload } from './workloads.js';

/** Long enough for deferred writes and for the checkpoint that follows them. */
const SETTLE_MS = 11_000;
const SETUP_CALLERS = 64;

/** Calls must not overlap, because LevelDB's calls are counted for the whole process. */
export async function measure(workload: Workload): Promise<Counts> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-costs-'));
  const [loop, counts] = [new EventLoop(), countsOf(() => 0)];
  const stopCounting = countLevelCalls(counts);
  // Anti-entropy sends and writes on a timer, with or without calls.
  const periodicRuns = mock.method(AntiEntropy.prototype as unknown as { begin(): void }, 'begin', () => undefined);
  try {
    return await loop.run(runWorkload(workload, new CountedCluster(folder, loop, counts), loop, counts));
  } finally {
    stopCounting();
    periodicRuns.mock.restore();
    periodicRuns.mock.resetCalls();
    await rm(folder, { recursive: true, force: true });
  }
}

async function runWorkload(
  workload: Workload,
  cluster: CountedCluster,
  loop: EventLoop,
  counts: Counts,
): Promise<Counts> {
  const { keys, callers, calls, fill, fills = calls, warmUp, call, verify } = workload;
  let client = await cluster.start();
  if (keys !== 'new') await repeat(fills, SETUP_CALLERS, (n) => fill(client, n));
  if (keys === 'uncached') {
    await loop.sleep(1_000);
    await cluster.stop();
    client = await cluster.start();
  }
  if (warmUp !== undefined) await repeat(warmUp.calls, warmUp.callers, (n) => warmUp.call(client, n));
  await loop.sleep(SETTLE_MS);

  const before = { ...counts };
  await repeat(calls, callers, async (n) => {
    const startedMs = loop.scheduler.nowMs;
    await call(client, n);
    counts.roundTrips += (loop.scheduler.nowMs - startedMs) / ROUND_TRIP_MS;
  });
  await loop.sleep(SETTLE_MS);
  const costs = countsOf((column) => round(column, (counts[column] - before[column]) / calls));

  if (verify !== undefined) await repeat(calls, SETUP_CALLERS, (n) => verify(client, n));
  await cluster.stop();
  return costs;
}

async function repeat(calls: number, callers: number, call: (n: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < calls) await call(next++);
  };
  await Promise.all(Array.from({ length: callers }, caller));
}

/** Three decimals show a single extra event in a whole run. */
function round(column: Column, perCall: number): number {
  if (column.endsWith('Bytes')) return Math.round(perCall);
  return Number(perCall.toFixed(column === 'roundTrips' ? 2 : 3));
}
