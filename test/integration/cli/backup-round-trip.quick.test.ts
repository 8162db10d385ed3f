/** The shortest complete backup and restore. backup.release.test.ts adds load, faults and other cluster sizes. */
import { mkdir, readdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { connect } from '../../../src/index.js';
import { cliIn, workFolder } from './run-cli.js';

test('a cluster restored from a backup serves the same value, version and expiry time', async (t) => {
  const folder = await workFolder(t);
  const run = async (...args: string[]): Promise<void> => {
    const { code, err } = await cliIn(folder)(...args);
    t.is(code, 0, err);
  };
  await using cluster = await startCluster({ nodes: 1 });
  const client = await cluster.connect({ timeoutMs: 30_000 });
  await client.put('cart', { items: 3 }, { ttlMs: 3_600_000 });
  const { version, expiresAtMs } = await client.get('cart');

  await run('backup', 'saved', '--cluster', cluster.file);
  await run('restore', 'saved', '--nodes', '1');
  await run('up', '--detach');

  await using restored = await connect({ cluster: join(folder, '.fulcrum'), timeoutMs: 30_000 });
  t.like(await restored.get('cart'), { value: { items: 3 }, version, expiresAtMs });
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
