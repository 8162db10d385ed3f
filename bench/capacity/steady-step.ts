/** The capacity step that follows the memory of the smallest nodes under a constant, mixed load. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { SeededRandom } from '../../chaos/measure/seeded-random.js';
import { startCluster, type LocalCluster } from '../../cluster/index.js';
import { MEMORY_BYTES_MIN } from '../../src/core/defaults.js';
import type { Client } from '../../src/index.js';
import type { StepContext } from '../load/capacity-step.js';
import { procFields, sizeChildProcesses } from './node-usage.js';

const MEMORY_MIB = MEMORY_BYTES_MIN / 2 ** 20;
const SAMPLES = 10;
/** With the default `--seconds`, there is one sample per minute. */
const SAMPLE_FACTOR = 6;
const TICK_MS = 250;
const TICKS_PER_WATCH = 12;

type Call = () => Promise<unknown>;

export async function steady({ scratch, rate, seconds, seed, report }: StepContext): Promise<void> {
  sizeChildProcesses(MEMORY_MIB);
  await using cluster = await startCluster({ nodes: 3, folder: scratch });
  const random = new SeededRandom(seed);
  const calls = mixedCalls(await cluster.connect(), random);
  let [ticks, started, failed] = [0, 0, 0];
  const start = (call: Call): void => void call().catch(() => (failed += 1));
  const timer = setInterval(() => {
    if (ticks++ % TICKS_PER_WATCH === 0) start(() => watchBriefly(cluster));
    for (; started < (ticks * TICK_MS * rate) / 1_000; started += 1) start(calls[random.below(calls.length)]!);
  }, TICK_MS);
  for (let sample = 1; sample <= SAMPLES; sample += 1) {
    await sleep(SAMPLE_FACTOR * seconds * 1_000);
    const name = `anonymous memory after ${Math.round(sample * SAMPLE_FACTOR * seconds)} s, MiB`;
    report({ name, value: Math.max(...procFields(cluster, 'status', 'RssAnon')) / 1_024, atMost: MEMORY_MIB });
  }
  clearInterval(timer);
  report({ name: 'calls', value: started });
  report({ name: 'failed calls', value: failed });
}

/** Returns each kind of call as often as its percentage. */
function mixedCalls(db: Client, random: SeededRandom): Call[] {
  const fresh = (prefix: string): string => `${prefix}/${randomUUID()}`;
  const oneOf = (count: number, prefix: string): string => `${prefix}/${random.below(count)}`;
  const value = (): string => randomUUID().padEnd(100);
  const ttlMs = 5_000;
  const shares: [percent: number, call: Call][] = [
    [20, () => db.put(oneOf(20, 'hot'), value())],
    [15, () => db.get(oneOf(20, 'hot'))],
    [35, () => db.put(fresh('session'), value(), { ttlMs })],
    [10, () => db.put(fresh('order'), value(), { opId: randomUUID(), ttlMs })],
    [3, () => db.increment(oneOf(50, 'count'), 1, { opId: randomUUID() })],
    [5, () => db.increment(oneOf(5_000, 'rate'), 1, { ttlMs })],
    [2, () => db.atomic().put(fresh('cart'), value(), { ttlMs }).increment(oneOf(500, 'stock'), 1).commit()],
    [4, (key = fresh('job')) => db.put(key, value().repeat(7)).then(() => db.delete(key))],
    [5, () => db.get(fresh('absent'))],
    [1, () => db.page({ prefix: oneOf(100, 'session'), limit: 10 })],
  ];
  return shares.flatMap(([percent, call]) => Array.from({ length: percent }, () => call));
}

async function watchBriefly(cluster: LocalCluster): Promise<void> {
  await using client = await cluster.connect();
  await client.watch({ prefix: 'hot/' }).next();
}
