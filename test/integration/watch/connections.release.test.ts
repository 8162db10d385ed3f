/** Watches of unprivileged clients: in large numbers, through a load balancer, and while a node is replaced. */
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { connect, type Client, type Watcher } from '../../../src/index.js';
import { RunningCli } from '../cli/run-cli.js';
import { sharedCluster } from '../shared-cluster.js';

/** More than the 1,024 streams that a node allows on one connection. */
const WATCHES = 1_200;
/** The limit that docs/sdk/watches.md promises. */
const WATCHES_PROMISED = 16_000;

async function receives(watch: Watcher, key: string): Promise<boolean> {
  for (let next = await watch.next(); next.done !== true; next = await watch.next())
    if (next.value.key === key) return true;
  return false;
}

/** Opens the watches on 100 prefixes, writes to each prefix, and counts the watches that report their change. */
async function countNotified(db: Client, count: number): Promise<number> {
  const watches = Array.from({ length: count }, (_, i) => db.watch({ prefix: `${i % 100}/` }));
  await Promise.all(watches.map(({ begun }) => begun));
  await Promise.all(Array.from({ length: 100 }, (_, i) => db.put(`${i}/key`, i)));
  const received = await Promise.all(watches.map((watch, i) => receives(watch, `${i % 100}/key`)));
  return received.filter(Boolean).length;
}

test.serial('a client with more watches than fit on one connection receives every change', async (t) => {
  t.timeout(600_000);
  const cluster = await sharedCluster();
  await using db = await connect({ nodes: cluster.addresses, timeoutMs: 30_000 });
  t.is(await countNotified(db, WATCHES), WATCHES);
});

// One node, because the heartbeats of 16,000 streams to each of three nodes would saturate a client on a busy machine.
test.serial('a client with 16,000 watches receives every change, and cannot start another watch', async (t) => {
  t.timeout(600_000);
  await using cluster = await startCluster({ nodes: 1 });
  const db = await cluster.connect({ timeoutMs: 30_000 });
  t.is(await countNotified(db, WATCHES_PROMISED), WATCHES_PROMISED);
  t.throws(() => db.watch(), { code: 'OVERLOADED' });
});

test.serial('watches with a user token survive `replace`, directly and behind `fulcrum balance`', async (t) => {
  t.timeout(600_000);
  const cluster = await sharedCluster();
  const root = await cluster.connect({ timeoutMs: 30_000 });
  const token = await (await cluster.admin()).addUser('reader', { read: ['shop/'] });
  const balancer = new RunningCli('.', ['balance', '--port', '0', '--cluster', cluster.file]);
  t.teardown(() => void balancer.child.kill('SIGKILL'));
  await balancer.waitForOutput(/Ctrl-C/);
  const address = /at (127\.0\.0\.1:\d+)/.exec(balancer.out)![1]!;
  await using direct = await connect({ nodes: [cluster.addresses[0]!], token });
  await using balanced = await connect({ nodes: [address], discover: false, token });
  const watches = [direct, balanced].map((client) => client.watch({ prefix: 'shop/' }));
  await Promise.all(watches.map(({ begun }) => begun));
  await root.put('shop/before', 1);
  for (const watch of watches) t.true(await receives(watch, 'shop/before'));
  await cluster.replace('n2');
  await root.put('shop/after', 1);
  for (const watch of watches) t.true(await receives(watch, 'shop/after'));
  await t.throwsAsync(direct.watch({ prefix: 'other/' }).next(), { code: 'PERMISSION_DENIED' });
});
