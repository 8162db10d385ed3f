/** Commands and nodes whose cluster files are out of date, as they are on separate machines. */
import { rm, writeFile } from 'node:fs/promises';
import test from 'ava';
import { connect, connectAdmin } from '../../../src/index.js';
import { until } from '../../until.js';
import { addressesAt, SeparateFolders } from './separate-folders.js';

interface Status {
  readonly replicas: number | null;
  readonly policy: string | null;
  readonly nodes: readonly { readonly id: string; readonly state: string; readonly address: string }[];
}

test('members and their addresses come from the nodes, whatever each cluster file lists', async (t) => {
  t.timeout(280_000);
  const machines = await SeparateFolders.create(t);
  const statusOn = async (machine: string) => {
    const { code, out, err } = await machines.run(machine, 'status', '--json');
    const status = JSON.parse(out) as Status;
    return { ...status, code, err, states: status.nodes.map(({ id, state }) => `${id} ${state}`).join(', ') };
  };
  t.like(await statusOn('admin'), { code: 3, replicas: null, policy: null });
  for (const id of ['n1', 'n2', 'n3']) machines.start(id);
  await machines.linked('n1', 'n2', 'n3');
  await using running = await connect({ cluster: machines.path('admin'), timeoutMs: 30_000 });

  // A node joins with its own files, and an id that is in use is refused.
  const join = ['--join', (await machines.entry('n1')).address];
  await machines.certify('n4', '127.0.0.1');
  await machines.copy('typo', 'cluster.secret', 'certs/ca.pem', 'certs/n2.pem', 'certs/n2.key');
  t.regex((await machines.run('typo', 'node', '--id', 'n2', ...join)).err, /n2 is already running at/);
  await machines.start('n4', ...join).waitForOutput(/n4 joined/);
  await machines.kill('n4');
  const withoutJoined = await statusOn('n2');
  t.like(withoutJoined, { code: 1, states: 'n1 up, n2 up, n3 up, n4 down' });
  t.regex(withoutJoined.err, /The certificate of n3 expires in 19 days/);
  machines.start('n4');

  // Only the file of the node that moves is edited.
  const moved = await addressesAt('127.0.0.1');
  await machines.kill('n3');
  await machines.edit('n3', moved);
  machines.start('n3');
  await machines.linked('n1', 'n2', 'n3', 'n4');
  await using later = await connect({ cluster: machines.path('admin') });
  for (const client of [running, later])
    await until(() => client.cluster.nodes.some(({ address, connected }) => connected && address === moved.address));
  const admin = await connectAdmin({ cluster: machines.path('admin') });
  t.teardown(() => admin.close());
  t.like((await admin.members()).nodes[2], { id: 'n3', state: 'voting', ...moved });
  await running.put('key', 'value', { level: 'ALL' });

  const removed = await machines.run('admin', 'remove', 'n2');
  t.notRegex(removed.err, /warning|error/);
  await machines.linked('n1', 'n3', 'n4');
  for (const machine of ['admin', 'n1'])
    t.like(await statusOn(machine), { code: 0, replicas: 3, states: 'n1 up, n3 up, n4 up' });

  // The file of n1 now has no address of a peer. The node must still find them to replace a damaged store.
  await machines.kill('n1');
  await writeFile(machines.path('n1', 'n1', 'damaged.txt'), 'a table is unreadable');
  machines.start('n1');
  await machines.linked('n1', 'n3', 'n4');

  // A new machine takes over from one that is lost with all its files.
  await machines.kill('n3');
  await rm(machines.path('n3'), { recursive: true });
  await machines.certify('n3', '127.0.0.1');
  await machines.start('n3', ...join).waitForOutput(/n3 joined/);
  await machines.linked('n1', 'n3', 'n4');
  t.is((await running.get('key', { level: 'ALL' })).value, 'value');

  t.regex((await machines.run('n1', 'remove', 'n4')).err, /warning The cluster tolerates no node failure/);
});
