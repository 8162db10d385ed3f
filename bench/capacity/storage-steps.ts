/** The capacity steps that measure storage: inserts, uncached gets, a plain copy, counting and idle CPU. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { startCluster, type LocalCluster } from '../../cluster/index.js';
import { clusterLibraryOf } from '../compare/checkout.js';
import { EtcdGo } from '../compare/etcd-go.js';
import { IncompressibleValues, scatteredKey } from '../load/random-data.js';
import { median } from '../median.js';
import { DEFAULT_CONCURRENCY } from '../plan.js';
import { cpuMicrosOf } from '../process-cpu.js';
import { thousands } from '../text/number-format.js';
import { copyCluster, readFill, writeFill } from './data-folder.js';
import { awaitTrees, BULK, checkedGet, forEachIndex } from './load.js';
import { procFields, withPeakMemory } from './node-usage.js';
import { keysToPreload, preload } from './preload.js';
import { INSERT_RATE, secondsOf, type Figure, type StepContext } from '../load/capacity-step.js';

const PUT_ATTEMPTS = 5;
const ETCD_BATCH_KEYS = 100;
/** A prime above any key count. Its multiples visit each index once, in an order unlike that of the inserts. */
const STRIDE = 179_424_673;
const DAY_MS = 86_400_000;
/** With the default `--seconds`, the idle interval is a minute, the period of the tombstone collector. */
const IDLE_FACTOR = 6;

/** Returns how many of the last inserts count towards the insert rate at a size. */
function timedInserts(keys: number): number {
  return Math.min(100_000, Math.ceil(keys / 2));
}

/** Grows the data folder to `keys` keys. If time runs out, the folder stays usable with fewer keys. */
export async function insert(context: StepContext): Promise<void> {
  const { data, keys, valueBytes, seed, timeoutMs } = context;
  if (!existsSync(join(data, 'cluster.json'))) await preloadMost(context);
  const first = readFill(data).keys;
  const figures: Figure[] = [];
  const report = (figure: Figure): void => {
    figures.push(figure);
    context.report(figure);
  };
  await using cluster = await startCluster({ nodes: 3, folder: data });
  await awaitTrees(cluster);
  const [client, values] = [await cluster.connect(), new IncompressibleValues(valueBytes, seed)];
  let failed = 0;
  const timesMs = [performance.now()];
  const put = async (index: number, attempt = 1): Promise<void> => {
    try {
      await client.put(scatteredKey(first + index), values.next(), BULK);
      timesMs.push(performance.now());
    } catch (error) {
      if (failed++ === 0) process.stderr.write(`  first failed insert: ${String(error)}\n`);
      if (attempt === PUT_ATTEMPTS) throw error;
      await sleep(attempt * 1_000);
      await put(index, attempt + 1);
    }
  };
  let stored = 0;
  await withPeakMemory(cluster, report, async () => {
    stored = await forEachIndex(keys - first, put, { limitMs: timeoutMs * 0.9 - performance.now(), valueBytes });
    const timed = Math.min(stored, timedInserts(keys));
    const perByte = (field: string): number =>
      median(procFields(cluster, 'io', field)) / (stored * (valueBytes + scatteredKey(0).length));
    report({ name: INSERT_RATE, value: (timed * 1_000) / (timesMs[stored]! - timesMs[stored - timed]!) });
    report({ name: 'failed inserts', value: failed, atMost: 0 });
    report({ name: 'bytes of page cache dirtied per byte', value: perByte('write_bytes') });
    report({ name: 'bytes written per byte', value: perByte('wchar'), atMost: 10 });
  });
  writeFill(data, { keys: first + stored, figures });
  if (first + stored < keys) throw new Error(`Only ${thousands(first + stored)} keys were inserted within --timeout.`);
}

async function preloadMost(context: StepContext): Promise<void> {
  const keys = keysToPreload(context);
  if (keys === 0) return;
  const value = await secondsOf(() => preload({ ...context, keys }));
  writeFill(context.data, { keys, figures: [] });
  context.report({ name: `seconds to preload ${thousands(keys)} keys`, value });
}

/** Loads etcd with transactions, which is faster, and then times single inserts. */
export async function etcd({ keys, valueBytes, report }: StepContext): Promise<void> {
  await using store = await EtcdGo.start();
  const timed = timedInserts(keys);
  const load = { valueBytes, data: { batchKeys: ETCD_BATCH_KEYS } };
  for (let left = Math.floor((keys - timed) / ETCD_BATCH_KEYS); left > 0;) {
    process.stderr.write(`  ${thousands(left * ETCD_BATCH_KEYS)} keys left to load\n`);
    left -= (await store.run({ ...load, call: 'put-batch', concurrency: 16, count: Math.min(left, 2_000) })).operations;
  }
  const measured = await store.run({ ...load, call: 'put-new', concurrency: DEFAULT_CONCURRENCY, count: timed });
  report({ name: INSERT_RATE, value: measured.opsPerSecond });
  report({ name: 'failed inserts', value: timed - measured.operations });
}

export async function gets(context: StepContext): Promise<void> {
  const { data, scratch, baseline, report } = context;
  await using cluster = await startCluster({ folder: copyCluster(data, join(scratch, 'own')) });
  const reportEach = (name: string, values: readonly number[], target?: Pick<Figure, 'atLeast'>): void =>
    values.forEach((value, at) => report({ name: at === 0 ? name : `${name}, after warm-up`, value, ...target }));
  let rates: readonly number[] = [];
  await withPeakMemory(cluster, report, async () => {
    rates = await uncachedRates(cluster, context);
    reportEach('uncached gets per second', rates);
  });
  if (baseline === undefined) return;
  await cluster.stop();
  const library = await clusterLibraryOf(baseline);
  await using other = await library.startCluster({ folder: copyCluster(data, join(scratch, 'baseline')) });
  const otherRates = await uncachedRates(other, context);
  const ratios = rates.map((rate, at) => rate / otherRates[at]!);
  reportEach('uncached gets per second, baseline', otherRates);
  reportEach('uncached gets, relative to the baseline', ratios, { atLeast: 1 });
}

/**
 * Returns the rates in the first and the third interval. The first includes JIT compilation and LevelDB's compactions.
 */
async function uncachedRates(cluster: LocalCluster, { keys, valueBytes, seconds }: StepContext): Promise<number[]> {
  await awaitTrees(cluster);
  const client = await cluster.connect();
  let index = 0;
  const get = (): Promise<unknown> => checkedGet(client, (index = (index + STRIDE) % keys), valueBytes, BULK);
  const interval = async (): Promise<number> => {
    const beganMs = performance.now();
    return (
      ((await forEachIndex(keys, get, { limitMs: seconds * 1_000, valueBytes })) * 1_000) /
      (performance.now() - beganMs)
    );
  };
  const first = await interval();
  await interval();
  return [first, await interval()];
}

/** Times a plain copy of one node's folder, as a measure of the disk. */
export async function copy({ data, scratch, report }: StepContext): Promise<void> {
  const run = promisify(execFile);
  await run('sync', ['-f', data]);
  const value = await secondsOf(async () => {
    await run('cp', ['-r', '--reflink=never', join(data, 'n1'), scratch]);
    await run('sync', ['-f', scratch]);
  });
  report({ name: "seconds to copy a node's folder", value });
}

export async function count({ data, scratch, keys, report }: StepContext): Promise<void> {
  await using cluster = await startCluster({ folder: copyCluster(data, scratch) });
  await awaitTrees(cluster);
  const client = await cluster.connect();
  await withPeakMemory(cluster, report, async () => {
    const value = await secondsOf(async () => {
      const counted = await client.count();
      if (counted !== keys) throw new Error(`The count is ${thousands(counted)}.`);
    });
    report({ name: 'seconds to count the keys', value });
  });
}

/** Uses a single node and small values, because the background work depends on the number of keys. */
export async function idle({ keys, scratch, seconds, report }: StepContext): Promise<void> {
  await using cluster = await startCluster({ nodes: 1, replicas: 1, folder: scratch });
  const client = await cluster.connect();
  await withPeakMemory(cluster, report, async () => {
    await forEachIndex(keys, async (index) => {
      const key = `idle-${String(index).padStart(8, '0')}`;
      if (index % 2 === 0) return client.put(key, index, { ...BULK, ttlMs: DAY_MS });
      await client.put(key, index, BULK);
      return client.delete(key, BULK);
    });
    await client.close();
    await sleep(seconds * 1_000);
    const cpuSeconds = (): number => (cpuMicrosOf(cluster.nodes[0]!.pid) ?? NaN) / 1e6;
    const before = cpuSeconds();
    const elapsed = await secondsOf(() => sleep(IDLE_FACTOR * seconds * 1_000));
    report({ name: 'idle CPU, % of a core', value: (100 * (cpuSeconds() - before)) / elapsed, atMost: 3 });
  });
}
