/** The shortest complete backup and restore. backup.release.test.ts adds load, faults and other cluster sizes. */
import { mkdir, readdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { connect, type Client } from '../../../src/index.js';
import { cliIn, workFolder } from './run-cli.js';

async function writeWithOpIds(db: Client): Promise<void> {
  await db.put('put', 1, { opId: 'put' });
  await db.delete('deleted', { opId: 'delete' });
  await db.create('created', 1, { opId: 'create' });
  await db.increment('sum', 1, { opId: 'increment' });
  await db.update<number>('sum', (sum = 0) => sum + 10, { opId: 'update' });
  await db.atomic().increment('sum', 100).commit({ opId: 'commit' });
  await db.transaction(async (tx) => tx.increment('sum', 1_000), { opId: 'transaction' });
}

test('a cluster restored from a backup has the same values, versions, expiry times and opIds', async (t) => {
  const folder = await workFolder(t);
  const run = async (...args: string[]): Promise<void> => {
    const { code, err } = await cliIn(folder)(...args);
    t.is(code, 0, err);
  };
  await using cluster = await startCluster({ nodes: 1 });
  const client = await cluster.connect({ timeoutMs: 30_000 });
  await client.put('cart', { items: 3 }, { ttlMs: 3_600_000 });
  const { version, expiresAtMs } = await client.get('cart');
  await writeWithOpIds(client);
  await client.putMany(['put', 'deleted'].map((key) => ({ key, value: 'later' })));

  await run('backup', 'saved', '--cluster', cluster.file);
  await run('restore', 'saved', '--nodes', '1');
  await run('up', '--detach');

  await using restored = await connect({ cluster: join(folder, '.fulcrum'), timeoutMs: 30_000 });
  t.like(await restored.get('cart'), { value: { items: 3 }, version, expiresAtMs });
  await writeWithOpIds(restored);
  const values = await Promise.all(['sum', 'put', 'deleted'].map(async (key) => (await restored.get(key)).value));
  t.deepEqual(values, [1_111, 'later', 'later']);
  t.like(await restored.resolve('sum', 'update'), { outcome: 'applied' });
});

test('a backup does not overwrite one whose manifest it failed to read', async (t) => {
  const folder = await workFolder(t);
  await using cluster = await startCluster({ nodes: 1 });
  await mkdir(join(folder, 'other'));
  await symlink('backup.json', join(folder, 'other', 'backup.json'));
  const { code, err } = await cliIn(folder)('backup', 'other', '--cluster', cluster.file);
  t.not(code, 0);
  t.regex(err, /cannot be read.*Nothing was changed/s);
  t.deepEqual(await readdir(join(folder, 'other')), ['backup.json']);
});
