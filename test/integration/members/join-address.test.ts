/** `fulcrum node --join` changes the membership only if the members can link to the address that it registers. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import test from 'ava';
import { addressesAt, SeparateFolders } from './separate-folders.js';

async function membersOf(machines: SeparateFolders): Promise<string[]> {
  const { out } = await machines.run('admin', 'members', '--json');
  const { nodes } = JSON.parse(out) as { nodes: { id: string; state: string; address: string }[] };
  return nodes.map(({ id, state, address }) => `${id} ${state} ${address.split(':')[0]}`);
}

test('a join waits for an address that the members can link to, and a retry uses its --host', async (t) => {
  const machines = await SeparateFolders.create(t, ['n1']);
  machines.start('n1');
  await machines.linked('n1');
  const join = ['--join', (await machines.entry('n1')).address];
  await machines.certify('n2', '127.0.0.42');

  const uncertified = await machines.start('n2', ...join, '--host', '127.0.0.43').finished;
  t.is(uncertified.code, 2);
  t.regex(uncertified.err, /certificate does not name 127\.0\.0\.43.*certs node n2 --for 127\.0\.0\.43/);
  t.false(existsSync(machines.path('n2', 'cluster.json')));

  // n2 listens elsewhere than it says. At the address that it would register, n1 finds nothing, and then itself.
  const { nodes, ...topology } = await machines.topology('n1');
  const n2 = { id: 'n2', ...(await addressesAt('127.0.0.42')), listen: '127.0.0.44' };
  const problems = [
    [n2.address, /n1 cannot reach n2 at 127\.0\.0\.42:\d+: .*ECONNREFUSED/],
    [nodes[0]!.address.replace('127.0.0.1', 'localhost'), /n1 cannot reach n2 at localhost:\d+: another node answers/],
  ] as const;
  for (const [address, problem] of problems) {
    await writeFile(
      machines.path('n2', 'cluster.json'),
      JSON.stringify({ ...topology, nodes: [...nodes, { ...n2, address }] }),
    );
    const waiting = machines.start('n2', ...join);
    await waiting.waitForOutput(problem);
    t.deepEqual(await membersOf(machines), ['n1 voting 127.0.0.1']);
    waiting.child.kill('SIGTERM');
    t.is((await waiting.finished).code, 0);
  }

  await machines.edit('n2', { ...(await addressesAt('127.0.0.43')), listen: undefined });
  await machines.start('n2', ...join, '--host', '127.0.0.42').waitForOutput(/joined the cluster/);
  t.deepEqual(await membersOf(machines), ['n1 voting 127.0.0.1', 'n2 voting 127.0.0.42']);
});

test('a stop signal ends a node that still waits for the first answer of the cluster', async (t) => {
  const machines = await SeparateFolders.create(t, ['n1']);
  await machines.certify('n2', '127.0.0.1');
  const silent = createServer((socket) => socket.on('error', () => undefined).resume()).listen(0, '127.0.0.1');
  t.teardown(() => silent.close());
  await once(silent, 'listening');
  const node = machines.start('n2', '--join', `127.0.0.1:${(silent.address() as AddressInfo).port}`);
  await once(silent, 'connection');
  node.child.kill('SIGTERM');
  // The signal's default action would give no exit code, and does nothing to the first process of a container.
  t.is((await node.finished).code, 0);
});
