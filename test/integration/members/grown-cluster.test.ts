/** The first node of a cluster that has grown with --join loses its data folder, and its cluster file lists no peer. */
import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import test from 'ava';
import { readinessAt } from '../../../cluster/processes/readiness.js';
import { connect } from '../../../src/index.js';
import { until } from '../../until.js';
import { SeparateFolders } from './separate-folders.js';

test('a grown cluster does not split when its first node loses its data folder', async (t) => {
  t.timeout(280_000);
  const machines = await SeparateFolders.create(t, ['n1']);
  const [first, copy] = [await machines.entry('n1'), machines.path('n1', 'cluster.n1.members.json')];
  const via = (machine: string) => connect({ cluster: machines.path(machine), timeoutMs: 30_000 });
  const loseFolder = async (): Promise<void> => {
    await machines.kill('n1');
    await rm(machines.path('n1', 'n1'), { recursive: true });
  };
  const stopReason = (): Promise<string> =>
    until(async () => (await readinessAt(first.http))?.reason?.match(/.*second cluster.*/)?.[0]);
  machines.start('n1');
  await machines.linked('n1');
  {
    await using client = await via('admin');
    await client.put('stock', 7);
  }
  for (const id of ['n2', 'n3']) {
    await machines.certify(id, '127.0.0.1');
    await machines.start(id, '--join', first.address).waitForOutput(/joined the cluster/);
  }

  // The node has saved the members beside its cluster file.
  await loseFolder();
  machines.start('n1');
  await until(async () => (await readinessAt(first.http))?.ready);
  {
    await using client = await via('admin');
    t.is((await client.get('stock')).value, 7);
  }

  // Without that copy, and while its peers are down, it founds a second cluster.
  for (const id of ['n2', 'n3']) await machines.kill(id);
  await loseFolder();
  await rm(copy);
  machines.start('n1');
  await machines.linked('n1');
  {
    await using client = await via('admin');
    await client.put('order', 1);
  }
  machines.start('n2');
  t.regex(await stopReason(), /n2 called it .* n1, n2, n3 .* --join .* salvage/);
  await machines.kill('n2');
  await machines.kill('n1');
  machines.start('n1');
  await stopReason();
  t.false(existsSync(copy));

  // The remedy in that message keeps the writes of both clusters.
  await machines.kill('n1');
  await rename(machines.path('n1', 'n1'), machines.path('n1', 'n1.second'));
  const salvaged = await machines.run('n1', 'salvage', 'n1.second', '--to', 'salvaged', '--json');
  t.like(JSON.parse(salvaged.out), { keys: 1 });
  for (const id of ['n2', 'n3']) machines.start(id);
  await machines.linked('n2', 'n3');
  machines.start('n1', '--join', (await machines.entry('n2')).address);
  await machines.linked('n1', 'n2', 'n3');
  await using client = await via('admin');
  t.is((await client.get('stock', { level: 'ALL' })).value, 7);
});
