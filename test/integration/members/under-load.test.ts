/** Membership changes under load must lose no acknowledged write and fail no call. */
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { putAll } from '../calls/client-helpers.js';
import { until } from '../../until.js';
import { Load } from './load.js';

const KEYS = 300;

test('adding two nodes and removing two under load loses no write, even if a node crashes', async (t) => {
  t.timeout(400_000);
  await using cluster = await startCluster();
  const client = await cluster.connect({ timeoutMs: 30_000, attemptTimeoutMs: 2_000 });
  const lasting = Array.from({ length: KEYS }, (_, index) => `lasting/${index}`);
  await putAll(
    client,
    lasting.map((key) => ({ key, value: key })),
  );
  const load = new Load(client);
  const listed = async (): Promise<number> => {
    let keys = 0;
    for await (const page of client.listKeys()) keys += page.filter((key) => key.startsWith('lasting/')).length;
    return keys;
  };
  const step = async (what: string, change: () => Promise<unknown>): Promise<void> => {
    const [sinceMs, before] = [performance.now(), load.count];
    const changing = change();
    for (let isOver = false; !isOver;) {
      t.is(await listed(), KEYS, `every key is listed while ${what}`);
      isOver = await Promise.race([changing.then(() => true), listed().then(() => false)]);
    }
    const seconds = (performance.now() - sinceMs) / 1_000;
    t.log(`${what}: ${seconds.toFixed(1)} s, ${Math.round((load.count - before) / seconds)} calls a second meanwhile`);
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
  const before = load.count;
  await until(() => load.count > before + 100 || load.errors.length > 0);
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
  const load = new Load(client);
  await until(() => load.count > 1_000 || load.errors.length > 0);
  const isOver = (): boolean => cluster.nodes.length === 3;

  const removing = cluster.remove('n4');
  // Try to kill n2 during rebalancing. Under load that phase outlasts the polling interval; if polling misses it, n2 is
  // killed after the membership change.
  await until(async () => isOver() || (await admin.status()).some(({ report }) => report?.members.isSettling === true));
  t.log(isOver() ? 'killed after the change' : 'killed during rebalancing');
  await cluster.kill('n2');
  const before = load.count;
  await until(() => load.count > before + 200 || load.errors.length > 0);
  await cluster.restart('n2');
  await removing;

  const entries = [...(await load.end())];
  t.deepEqual(load.errors, []);
  const found = await Promise.all(entries.map(async ([key]) => [key, (await client.get<number>(key)).value]));
  t.deepEqual(found, entries);
});
