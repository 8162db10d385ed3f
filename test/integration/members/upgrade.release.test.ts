/** Rolling upgrades of a cluster under load. */
import { cp, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { WIRE_VERSION_MAX, WIRE_VERSION_MIN } from '../../../src/core/wire-version.js';
import { fixture } from '../../fixtures/fixture.js';
import { cliIn, workFolder } from '../cli/run-cli.js';
import { until } from '../../until.js';
import { Load } from './load.js';

const [OLD, NEW] = [WIRE_VERSION_MIN, WIRE_VERSION_MAX];

/**
 * Caps the wire version of nodes started after this call. recorded-frames.test.ts checks that the frames match the old
 * release.
 */
function startAt(wireVersion: number): void {
  process.env['FULCRUM_WIRE_VERSION'] = String(wireVersion);
}

async function versionsOf(cluster: LocalCluster): Promise<{ common: number; each: readonly number[] }> {
  const { nodes, wireVersion } = await (await cluster.admin()).members();
  return { common: wireVersion, each: nodes.map((node) => node.wireVersion) };
}

async function hasValueFiles({ nodes }: LocalCluster): Promise<boolean> {
  return (await readdir(join(nodes[0]!.folder, 'store'))).some((name) => name.endsWith('.val'));
}

async function folderOf(t: ExecutionContext, recorded: string): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-upgrade-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  await cp(fixture(recorded), folder, { recursive: true });
  return folder;
}

test.serial('a rolling upgrade and downgrade under load fails no call and loses no write', async (t) => {
  t.timeout(300_000);
  startAt(OLD);
  await using cluster = await startCluster();
  const client = await cluster.connect({ timeoutMs: 30_000, attemptTimeoutMs: 2_000 });
  const load = new Load(client);
  const versions = [OLD, OLD, OLD];
  for (const version of [NEW, OLD]) {
    startAt(version);
    for (const [index, { id }] of cluster.nodes.entries()) {
      await load.advance();
      await cluster.restart(id);
      versions[index] = version;
      t.deepEqual(await versionsOf(cluster), { common: Math.min(...versions), each: versions });
    }
  }
  await load.advance();
  const acknowledged = [...(await load.end())];
  t.deepEqual(load.errors, []);
  const found = await Promise.all(acknowledged.map(async ([key]) => [key, (await client.get<number>(key)).value]));
  t.deepEqual(found, acknowledged);
});

test.serial(
  'nodes use value files only after the last upgrade, and a node pinned to an older wire version converts them back',
  async (t) => {
    t.timeout(300_000);
    startAt(10);
    await using cluster = await startCluster();
    const client = await cluster.connect({ timeoutMs: 30_000 });
    const restart = (id: string, version: number) => {
      startAt(version);
      return cluster.restart(id);
    };
    await restart('n1', NEW);
    await client.put('during', 'a'.repeat(2_000), { level: 'ALL' });
    await restart('n1', NEW);
    t.false(await hasValueFiles(cluster));

    for (const id of ['n2', 'n3']) await restart(id, NEW);
    await client.put('after', 'b'.repeat(2_000), { level: 'ALL' });
    await until(() => hasValueFiles(cluster));
    await restart('n1', 10);
    t.false(await hasValueFiles(cluster));
    t.is((await client.get('after', { level: 'ALL' })).value, 'b'.repeat(2_000));
  },
);

test.serial('data folders written at wire version 8 open with their data intact', async (t) => {
  startAt(NEW);
  await using cluster = await startCluster({ folder: await folderOf(t, 'version-8/folders') });
  const client = await cluster.connect();
  const keys = Array.from({ length: 20 }, (_, index) => `key/${index}`);
  for (const [index, key] of keys.entries())
    t.is((await client.get(key)).value, `${index < 10 ? 'second' : 'first'} of ${key}`);
  t.deepEqual((await client.get('bytes')).value, Buffer.from([0, 1, 255]));
  t.deepEqual((await client.get('at one')).value, { level: 'ONE again' });
  t.is((await client.get('gone')).value, undefined);
  t.is((await client.get('created')).value, 2);
});

test.serial('fulcrum version matches the versions that a node reports in members', async (t) => {
  startAt(NEW);
  await using cluster = await startCluster({ nodes: 1 });
  const { release, wireVersion } = (await (await cluster.admin()).members()).nodes[0]!;
  const { out } = await cliIn(await workFolder(t))('version', '--json');
  t.deepEqual(JSON.parse(out), { release, wireVersionMin: OLD, wireVersionMax: wireVersion });
});

test.serial('an upgraded cluster gets transactions from one command, which ends rollback', async (t) => {
  t.timeout(300_000);
  startAt(10);
  await using cluster = await startCluster({ nodes: 1 });
  const run = cliIn(await workFolder(t));
  const cli = (...args: string[]) => run(...args, '--cluster', cluster.file);
  t.regex((await cli('transactions', '--enable', '--yes')).err, /n1 uses wire version 10/);
  startAt(NEW);
  await cluster.restart('n1');
  const client = await cluster.connect({ timeoutMs: 30_000 });
  const commit = () => client.atomic().put('a', 'a'.repeat(2_000)).put('b', 2).commit();
  t.regex((await cli('transactions', '--enable')).err, /ends rollback.*--yes/s);
  await t.throwsAsync(commit, { code: 'UNAVAILABLE', message: /fulcrum transactions --enable/ });
  t.regex((await cli('status')).out, /transactions are disabled/);
  const { out } = await cli('transactions', '--enable', '--yes', '--json');
  t.deepEqual(JSON.parse(out), { transactions: 'enabled', changed: true });
  await commit();
  t.like(JSON.parse((await cli('status', '--json')).out), { transactions: 'enabled' });

  await until(() => hasValueFiles(cluster));
  startAt(10);
  await t.throwsAsync(cluster.restart('n1'), { message: /has transactions, which wire version 10 lacks/ });
  t.true(await hasValueFiles(cluster));
  startAt(NEW);
  await cluster.restart('n1');
  // If the two starts took 5 s, calls fail fast until the client has reconnected.
  await until(() => client.cluster.nodes[0]!.connected, 'the client has reconnected');
  t.is((await client.get('b')).value, 2);
});
