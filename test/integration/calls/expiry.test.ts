import test from 'ava';
import { waitUntil } from '../../../cluster/processes/wait.js';
import type { LocalCluster } from '../../../cluster/index.js';
import type { Client, Policy } from '../../../src/index.js';
import { until } from '../../until.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { connectToEachNode, untilAnswered } from './client-helpers.js';

const WAIT_MS = 60_000;

/** Uses a cluster reserved for this file, so that other tests do not affect the count of expired values removed. */
async function start(
  t: { teardown: (run: () => Promise<void>) => void },
  policy: Policy = 'PC/EC',
): Promise<{ cluster: LocalCluster; client: Client }> {
  const cluster = await sharedCluster({ policy }, 'expiry');
  return { cluster, client: await clientOf(t, cluster, { timeoutMs: 30_000, attemptTimeoutMs: 10_000 }) };
}

/** Returns the total number of expired values that the nodes have removed since they started. */
async function swept(cluster: LocalCluster): Promise<number> {
  const pages = await Promise.all(
    cluster.nodes.map(async ({ http }) => (await fetch(`http://${http}/metrics`)).text()),
  );
  const counts = pages.map((page) => Number(/^fulcrum_expired_values_swept_total (\d+)$/m.exec(page)?.[1]));
  return counts.reduce((sum, count) => sum + count, 0);
}

/** The keys that any node still holds a value for. */
async function keysLeft(client: Client): Promise<string[]> {
  const keys: string[] = [];
  for await (const page of client.listKeys()) keys.push(...page);
  return keys;
}

async function restartAll(cluster: LocalCluster): Promise<void> {
  await Promise.all(cluster.nodes.map(({ id }) => cluster.restart(id)));
}

/** Writes a value, kills all nodes while it is live, and waits until it expires. A slow machine needs a longer TTL. */
async function expireWhileDown(cluster: LocalCluster, client: Client, key: string): Promise<void> {
  for (let ttlMs = 2_000; ; ttlMs *= 2) {
    const startedMs = Date.now();
    await client.put(key, 1, { ttlMs, level: 'ALL' });
    await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id)));
    const killedMs = Date.now();
    // The margin covers the error of the client's estimate of the cluster's clock.
    if (killedMs - startedMs < ttlMs / 2) return until(() => Date.now() > killedMs + ttlMs);
    await restartAll(cluster);
  }
}

for (const policy of ['PA/EL', 'PC/EC'] as const) {
  test.serial(`${policy}: expired values are removed from every node without being read`, async (t) => {
    const { cluster, client } = await start(t, policy);
    const keys = Array.from({ length: 40 }, (_, index) => `short/${index}`);
    // A slow replica would fail a write at ALL, and a second write could be swept too. Every replica still gets these.
    await Promise.all(keys.map((key) => client.put(key, key, { ttlMs: 200, level: 'QUORUM' })));
    await untilAnswered(() => client.put('for ever', 1, { level: 'ALL' }));
    await untilAnswered(() => client.put('for long', 1, { level: 'ALL', ttlMs: 3_600_000 }));
    t.true(await waitUntil(async () => (await swept(cluster)) >= keys.length, WAIT_MS));
    t.true(await waitUntil(async () => (await keysLeft(client)).length === 2, WAIT_MS));
    t.deepEqual(await keysLeft(client), ['for ever', 'for long']);
    t.is(await swept(cluster), keys.length, 'each value is swept once, by one node');
  });
}

test.serial('an expired value is absent on every node, and its key can be created again', async (t) => {
  const { cluster, client } = await start(t);
  const clients = await connectToEachNode(t, cluster);
  await client.put('session', 'ann', { ttlMs: 3_600_000 });
  t.is((await client.get('session')).value, 'ann');
  const { version } = await client.put('session', 'ann', { ttlMs: 200 });
  t.true(await waitUntil(async () => !(await clients[1]!.get('session', { level: 'QUORUM' })).found, WAIT_MS));
  for (const one of clients) {
    const read = await one.get('session', { level: 'QUORUM' });
    t.false(read.found);
    t.not(read.version, version);
    t.is(read.receipt.guarantee, 'linearizable');
  }
  t.false((await client.create('session', 'bob')).existed);
  t.is((await client.get('session')).value, 'bob');
});

test.serial('a value that expires while all nodes are down is swept after they restart', async (t) => {
  const { cluster, client } = await start(t);
  const lasting = await keysLeft(client);
  await expireWhileDown(cluster, client, 'short');
  await restartAll(cluster);
  t.true(await waitUntil(async () => (await swept(cluster)) === 1, WAIT_MS));
  // An expired value counts as removed once a majority has deleted it, so the third node may still list the key.
  t.true(await waitUntil(async () => !(await untilAnswered(() => keysLeft(client))).includes('short'), WAIT_MS));
  t.deepEqual(await untilAnswered(() => keysLeft(client)), lasting);
});
