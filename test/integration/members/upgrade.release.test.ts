/** The commands and the data that an upgrade involves. test/compatibility has the rolling upgrade itself. */
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { WIRE_VERSION_MIN } from '../../../src/core/wire-version.js';
import { fixture } from '../../fixtures/fixture.js';
import { cliIn, workFolder } from '../cli/run-cli.js';

async function folderOf(t: ExecutionContext, recorded: string): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-upgrade-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  await cp(fixture(recorded), folder, { recursive: true });
  return folder;
}

test.serial('data folders written at wire version 8 open with their data intact', async (t) => {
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
  await using cluster = await startCluster({ nodes: 1 });
  const { release, wireVersion } = (await (await cluster.admin()).members()).nodes[0]!;
  const { out } = await cliIn(await workFolder(t))('version', '--json');
  t.deepEqual(JSON.parse(out), { release, wireVersionMin: WIRE_VERSION_MIN, wireVersionMax: wireVersion });
});

test.serial('transactions are enabled by the first commit, or earlier by a command', async (t) => {
  const run = cliIn(await workFolder(t));
  await using used = await startCluster({ folder: await folderOf(t, 'version-8/folders') });
  t.like(JSON.parse((await run('status', '--json', '--cluster', used.file)).out), { transactions: 'automatic' });
  await (await used.connect({ timeoutMs: 30_000 })).atomic().put('a', 1).put('b', 2).commit();
  t.like(JSON.parse((await run('status', '--json', '--cluster', used.file)).out), { transactions: 'enabled' });

  await using unused = await startCluster({ nodes: 1 });
  for (const [changed, ...options] of [[true], [false, '--yes']] as const) {
    const { out } = await run('transactions', '--enable', ...options, '--json', '--cluster', unused.file);
    t.deepEqual(JSON.parse(out), { transactions: 'enabled', changed });
  }
});
