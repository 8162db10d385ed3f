/** Membership changes under load must lose no acknowledged write and fail no call. */
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { putAll } from '../calls/client-helpers.js';
import { until } from '../../until.js';
import { Load } from './load.js';

const LASTING = Array.from({ length: 300 }, (_, index) => ({ key: `lasting/${index}`, value: index }));
const BETWEEN_LISTINGS_MS = 100;

test('adding two nodes and removing two under load loses no write, even if a node crashes', async (t) => {
  t.timeout(400_000);
  await using cluster = await startCluster();
  const client = await cluster.connect({ timeoutMs: 30_000, attemptTimeoutMs: 2_000 });
  await putAll(client, LASTING);
  const load = new Load(client);
  const listed = async (): Promise<number> => {
    let keys = 0;
    for await (const page of client.listKeys()) keys += page.filter((key) => key.startsWith('lasting/')).length;
    return keys;
  };
  const step = async (what: string, change: () => Promise<unknown>): Promise<void> => {
    await load.advance();
    const changing = change().then(() => true);
    do t.is(await listed(), LASTING.length, `every key is listed while ${what}`);
    while (!(await Promise.race([changing, sleep(BETWEEN_LISTINGS_MS, false)])));
  };

  await step('n4 joins', () => cluster.add());
  await step('n5 joins and n2 dies', async () => {
    const adding = cluster.add();
    await cluster.kill('n2');
    await cluster.restart('n2');
    t.is(await adding, 'n5');
  });
  await step('n1 leaves', () => cluster.remove('n1'));
  await step('n2 leaves', () => cluster.remove('n2'));

  t.deepEqual(
    cluster.nodes.map(({ id }) => id),
    ['n3', 'n4', 'n5'],
  );
  t.deepEqual(
    client.cluster.nodes.map(({ id }) => id),
    ['n3', 'n4', 'n5'],
    'the client has the new membership',
  );
  await load.advance();
  const acknowledged = await load.end();
  t.deepEqual(load.errors, []);
  const entries = [...acknowledged];
  const found = await Promise.all(entries.map(async ([key]) => [key, (await client.get<number>(key)).value]));
  t.deepEqual(found, entries);
});

test.serial('a node crash during rebalancing fails no call, and the rebalance completes', async (t) => {
  t.timeout(400_000);
  await using cluster = await startCluster({ nodes: 4 });
  const client = await cluster.connect({ timeoutMs: 30_000, attemptTimeoutMs: 5_000 });
  const admin = await cluster.admin();
  await putAll(client, LASTING);
  const load = new Load(client);
  await load.advance();
  const isOver = (): boolean => cluster.nodes.length === 3;

  const removing = cluster.remove('n4');
  // Try to kill n2 during rebalancing. Under load that phase outlasts the polling interval; if polling misses it, n2 is
  // killed after the membership change.
  const isRebalancing = async (): Promise<boolean> =>
    (await admin.status()).some(({ report }) => report?.members.isSettling === true);
  await load.atFullSpeed(until(() => isOver() || isRebalancing()));
  t.log(isOver() ? 'killed after the change' : 'killed during rebalancing');
  await cluster.kill('n2');
  await load.advance();
  await cluster.restart('n2');
  await removing;

  const entries = [...(await load.end())];
  t.deepEqual(load.errors, []);
  const found = await Promise.all(entries.map(async ([key]) => [key, (await client.get<number>(key)).value]));
  t.deepEqual(found, entries);
});
