/** Behaviour that programs written for release ecadb32 rely on. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { startCluster, type LocalCluster } from '../../cluster/index.js';
import { formatTopology, parseClusterFile } from '../../src/adapters/cluster-file/cluster-json.js';
import { CURRENT } from './release.js';

const REFUSED = { code: 'INVALID_ARGUMENT' };
const NODE = { id: 'n1', address: '127.0.0.1:1', http: '127.0.0.1:2', rack: 'a' };
const ANNOTATED = {
  comment: 'staging',
  name: 'shop',
  clientLimit: { ratePerSecond: 10_000, burst: 10_000, reason: 'shared' },
  nodes: [NODE],
};

let folder: string;
let cluster: LocalCluster;

test.before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'fulcrum-compatibility-'));
  await writeFile(join(folder, 'cluster.json'), JSON.stringify(ANNOTATED));
  cluster = await startCluster({ folder });
});

test.after.always(async () => {
  await cluster.stop();
  await rm(folder, { recursive: true });
});

test.serial('unknown fields in cluster.json cause one warning each and survive rewrites', async (t) => {
  const { stdout, stderr } = await CURRENT.run('policy', 'PA/EC', '--cluster', cluster.file, '--json');
  t.notRegex(stdout, /comment/);
  t.deepEqual(stderr.match(/\S+(?= is not known)/g)?.sort(), ['"clientLimit.reason"', '"comment"', '"nodes[0].rack"']);
  t.like(JSON.parse(await readFile(cluster.file, 'utf8')), { ...ANNOTATED, policy: 'PA/EC', nodes: [{ rack: 'a' }] });
});

test("a node's unknown fields in cluster.json are kept when another node is removed", (t) => {
  const second = { id: 'n2', address: '127.0.0.1:3', http: '127.0.0.1:4', rack: 'b' };
  const text = JSON.stringify({ ...ANNOTATED, nodes: [NODE, second] });
  const topology = parseClusterFile(text, 'cluster.json');
  t.like(JSON.parse(formatTopology({ ...topology, nodes: topology.nodes.slice(1) }, text)), { nodes: [second] });
});

test('an unknown field does not hide an error in cluster.json', (t) => {
  t.throws(() => parseClusterFile(JSON.stringify({ ...ANNOTATED, replicas: 2 }), 'cluster.json'), {
    message: /2 replicas/,
  });
});

test('one options object works for reads, writes and scans', async (t) => {
  const client = await cluster.connect({ nearCache: {} });
  const shared = { timeoutMs: 30_000, ttlMs: 3_600_000, allowStale: true, attempts: 5, prefix: 'shared/', limit: 9 };
  await client.create('shared/a', 0, shared);
  await client.putMany([{ key: 'shared/b', value: 0 }], shared);
  await client.put('shared/a', 1, shared);
  await client.update<number>('shared/a', (value = 0) => value + 1, shared);
  await client.delete('shared/b', shared);
  const { version, expiresAtMs } = await client.get('shared/a', shared);
  t.is(typeof expiresAtMs, 'number');
  const conditional = { ...shared, expect: version!, opId: 'shared' };
  await client.compareAndSet('shared/a', 3, conditional);
  t.is((await client.session().get('shared/a', conditional)).value, 3);
  t.is((await client.nearCache!.get('shared/a', conditional)).value, 3);
  t.deepEqual(
    (await client.page(shared)).items.map(({ key }) => key),
    ['shared/a'],
  );
});

test('a write refuses a safety option that it cannot honour', async (t) => {
  const client = await cluster.connect({ timeoutMs: 30_000 });
  const { version } = await client.put('guarded', 'original');
  const conditional: object = { expect: version };
  const entries = [{ key: 'guarded', value: 1 }];
  for (const call of [
    () => client.put('guarded', 1, conditional),
    () => client.session().put('guarded', 1, conditional),
    () => client.create('guarded', 1, conditional),
    () => client.update('guarded', () => 1, conditional),
    () => client.putMany(entries, conditional),
    () => client.putMany(entries, { opId: 'once' } as object),
    () => client.put('guarded', 1, { keepExpiry: true } as object),
    () => client.lock('guarded', { timeoutMs: 1 } as object),
  ]) {
    await t.throwsAsync(call, { ...REFUSED, message: /expect|opId|keepExpiry|waitMs/ });
  }
  t.is((await client.get('guarded')).version, version);
});

test('a scan cursor from release ecadb32 is accepted only with the same cursorSecret', async (t) => {
  // A scan cursor that release ecadb32 created with the secret "hush", positioned at the key page/a.
  const saved = { prefix: 'page/', cursor: 'AQFl30mpcGFnZS9hVeThZq3rmFJ5iDB9jCUd8g' };
  const client = await cluster.connect({ cursorSecret: 'hush', timeoutMs: 30_000 });
  for (const key of ['page/a', 'page/b']) await client.put(key, 1);
  t.deepEqual(
    (await client.page(saved)).items.map(({ key }) => key),
    ['page/b'],
  );
  for (const cursorSecret of ['other', undefined]) {
    await t.throwsAsync((await cluster.connect({ cursorSecret })).page(saved), REFUSED);
  }
});
