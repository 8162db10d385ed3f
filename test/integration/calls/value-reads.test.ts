/** Counts the bytes that real nodes with empty caches read from their value files. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { Ring } from '../../../src/core/placement/ring.js';
import type { Client } from '../../../src/index.js';
import { entriesOf, fill, PATIENT, valueOf, type StoredEntry } from '../faults/value-damage.js';

const keysOf = (prefix: string): string[] => Array.from({ length: 40 }, (_, index) => `${prefix}/${10 + index}`);
const folder = mkdtempSync(join(tmpdir(), 'fulcrum-value-reads-'));
let cluster: LocalCluster;
let client: Client;
let entries: ReadonlyMap<string, StoredEntry>[];

test.before(async (t) => {
  t.timeout(280_000);
  cluster = await startCluster({ folder });
  await fill(cluster, ['count', 'keys', 'get', 'scan'].flatMap(keysOf));
  const { nodes } = cluster;
  await cluster.stop();
  entries = await Promise.all(nodes.map(entriesOf));
  process.env['NODE_OPTIONS'] = `--import ${new URL('log-value-reads.js', import.meta.url).href}`;
  // A get that is sampled for the live statistics is also read at other replicas.
  cluster = await startCluster({ folder, counterfactuals: 0 });
  client = await cluster.connect({ ...PATIENT, level: 'QUORUM' });
});

test.after.always(async () => {
  await cluster.stop();
  rmSync(folder, { recursive: true, force: true });
});

const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0);

/** Returns how many times each node read the values of the keys during `run`, in ascending order. */
async function timesRead(keys: readonly string[], run: () => Promise<unknown>): Promise<number[]> {
  const logs = cluster.nodes.map((node) => join(node.folder, 'value-reads'));
  for (const log of logs) writeFileSync(log, '');
  await run();
  return logs
    .map((log) => sum(readFileSync(log, 'utf8').split('\n').map(Number)))
    .map((bytes, node) => bytes / sum(keys.map((key) => entries[node]!.get(key)!.length)))
    .sort((a, b) => a - b);
}

test.serial('a count reads no value, also when it is repeated', async (t) => {
  const count = async () => t.is(await client.count({ prefix: 'count/' }), 40);
  for (let i = 0; i < 2; i += 1) t.deepEqual(await timesRead(keysOf('count'), count), [0, 0, 0]);
});

test.serial('a page of keys at an offset reads no value, also when it is repeated', async (t) => {
  const keys = keysOf('keys');
  const page = async () =>
    t.deepEqual((await client.pageKeys({ prefix: 'keys/', offset: 20, limit: 5 })).keys, keys.slice(20, 25));
  for (let i = 0; i < 2; i += 1) t.deepEqual(await timesRead(keys, page), [0, 0, 0]);
});

test.serial('only one replica reads the value of a get', async (t) => {
  for (const key of keysOf('get').slice(0, 5)) {
    const get = async () => t.true(valueOf(key).equals((await client.get(key)).value as Uint8Array));
    t.deepEqual(await timesRead([key], get), [0, 0, 1]);
  }
});

test.serial('only one replica reads the values of a scan', async (t) => {
  const scan = async () => t.is((await client.page({ prefix: 'scan/', limit: 50 })).items.length, 40);
  t.deepEqual(await timesRead(keysOf('scan'), scan), [0, 0, 1]);
});

test.serial('a join reads each moved value once, and none to rebuild the trees or delete the moved keys', async (t) => {
  t.timeout(280_000);
  const keys = ['count', 'keys', 'get', 'scan'].flatMap(keysOf);
  const ring = new Ring({ nodes: ['n1', 'n2', 'n3', 'n4'], replicas: 3 });
  const moved = keys.filter((key) => ring.replicasOf(key).includes('n4'));
  const add = async () => {
    await cluster.add();
    const admin = await cluster.admin();
    const copies = async () => sum((await admin.status()).map(({ report }) => report?.keys ?? NaN));
    await waitUntil(async () => (await copies()) === 3 * keys.length, Infinity);
  };
  t.is(sum(await timesRead(moved, add)).toFixed(6), '1.000000');
});
