import test, { type ExecutionContext } from 'ava';
import { type LocalCluster } from '../../../cluster/index.js';
import { connect, FulcrumError, type Client } from '../../../src/index.js';
import { refusal, untilAnswered } from '../calls/client-helpers.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { until } from '../../until.js';

async function start(t: ExecutionContext): Promise<{ cluster: LocalCluster; client: Client }> {
  const cluster = await sharedCluster();
  return { cluster, client: await clientOf(t, cluster, { timeoutMs: 30_000 }) };
}

test.serial('with one of three nodes killed, QUORUM succeeds and ALL reports the missing node', async (t) => {
  const { cluster, client } = await start(t);
  await untilAnswered(() => client.put('before', 1, { level: 'ALL' }));
  await cluster.kill('n3');
  await client.put('after', 2, { level: 'QUORUM' });
  t.is((await client.get('before', { level: 'QUORUM' })).value, 1);
  const read = await client.get('after', { level: 'QUORUM' });
  t.is(read.value, 2);
  t.is(read.receipt.guarantee, 'linearizable');

  const definite = await until(async () => {
    const error = await refusal(client.put('all', 3, { level: 'ALL' }));
    return error.code === 'UNAVAILABLE' && error;
  });
  t.true(definite.definite);
  t.deepEqual(definite.missing, ['n3']);
  t.is(definite.required, 3);
  t.is(definite.received, 2);
  const readAll = await refusal(client.get('before', { level: 'ALL' }));
  t.is(readAll.code, 'UNAVAILABLE');
  t.deepEqual(readAll.missing, ['n3']);
});

test.serial('with two nodes of three killed, QUORUM is refused as UNAVAILABLE and definite', async (t) => {
  const { cluster, client } = await start(t);
  await client.put('key', 'value');
  await Promise.all([cluster.kill('n1'), cluster.kill('n3')]);
  // Probe with another key, because a write sent before the failure is detected may be applied.
  await until(async () => {
    const { code, missing } = await refusal(client.put('elsewhere', 'other', { level: 'QUORUM' }));
    return code === 'UNAVAILABLE' && missing?.length === 2;
  });
  const write = await refusal(client.put('key', 'other', { level: 'QUORUM' }));
  t.is(write.code, 'UNAVAILABLE');
  t.true(write.definite);
  t.deepEqual([...(write.missing ?? [])].sort(), ['n1', 'n3']);
  const read = await refusal(client.get('key', { level: 'QUORUM' }));
  t.is(read.code, 'UNAVAILABLE');
  t.true(read.definite);
  const stale = await client.get('key', { level: 'QUORUM', allowStale: true });
  t.is(stale.value, 'value');
  t.is(stale.receipt.guarantee, 'eventual');
});

test.serial('a restarted node serves again, and no QUORUM read through it returns the older value', async (t) => {
  const { cluster, client } = await start(t);
  const keys = Array.from({ length: 20 }, (_, index) => `restart/${index}`);
  for (const key of keys) await untilAnswered(() => client.put(key, 'old', { level: 'ALL' }));
  await cluster.kill('n2');
  for (const key of keys) await untilAnswered(() => client.put(key, 'new', { level: 'QUORUM' }));
  await cluster.restart('n2');
  const { address } = cluster.nodes.find(({ id }) => id === 'n2')!;
  const throughIt = await connect({ nodes: [address], discover: false, timeoutMs: 30_000 });
  t.teardown(() => throughIt.close());
  for (const key of keys) t.is((await untilAnswered(() => throughIt.get(key, { level: 'QUORUM' }))).value, 'new');
  for (const key of keys)
    t.is((await untilAnswered(() => throughIt.put(key, 'newest', { level: 'ALL' }))).receipt.acks, 3);
});

test.serial('QUORUM succeeds while a node is paused, and ALL succeeds after it resumes', async (t) => {
  const { cluster, client } = await start(t);
  await untilAnswered(() => client.put('paused', 0, { level: 'ALL' }));
  await cluster.pause('n1');
  await client.put('paused', 1, { level: 'QUORUM' });
  t.is((await client.get('paused', { level: 'QUORUM' })).value, 1);
  await cluster.resume('n1');
  const receipt = await until(async () => {
    try {
      return (await client.put('paused', 2, { level: 'ALL' })).receipt;
    } catch (error) {
      if (error instanceof FulcrumError) return undefined;
      throw error;
    }
  });
  t.is(receipt.acks, 3);
});

test.serial('with five nodes and three replicas, every key is readable through every node', async (t) => {
  const cluster = await sharedCluster({ nodes: 5, replicas: 3 });
  const client = await cluster.connect({ timeoutMs: 30_000 });
  const keys = Array.from({ length: 20 }, (_, index) => `five/${index}`);
  for (const key of keys) await untilAnswered(() => client.put(key, key, { level: 'ALL' }));
  for (const { address } of cluster.nodes) {
    const one = await connect({ nodes: [address], discover: false, timeoutMs: 30_000 });
    t.teardown(() => one.close());
    for (const key of keys) {
      const { value, receipt } = await untilAnswered(() => one.get(key, { level: 'ALL' }));
      t.is(value, key);
      t.is(receipt.replicas.length, 3);
    }
  }
});
