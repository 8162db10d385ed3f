/** Network partitions between real node processes. */
import test, { type ExecutionContext } from 'ava';
import type { ChaosCluster } from '../../../chaos/index.js';
import { connect, type Client } from '../../../src/index.js';
import { sharedChaosCluster } from '../shared-cluster.js';
import { readinessAt } from '../../../cluster/processes/readiness.js';
import { refusal, untilAnswered } from '../calls/client-helpers.js';
import { until } from '../../until.js';

/** A client that knows one node only, through that node's proxy. */
async function clientOf(t: ExecutionContext, cluster: ChaosCluster, id: string): Promise<Client> {
  const { address } = cluster.nodes.find((node) => node.id === id)!;
  const client = await connect({ nodes: [address], discover: false, breaker: false, timeoutMs: 30_000 });
  t.teardown(() => client.close());
  return client;
}

async function reaches(cluster: ChaosCluster, from: string, to: string): Promise<boolean | undefined> {
  const { http } = cluster.nodes.find((node) => node.id === from)!;
  return (await readinessAt(http))?.peers.find(({ id }) => id === to)?.reachable;
}

test.serial('in a partition the majority serves requests, and the minority rejects them until it heals', async (t) => {
  const cluster = await sharedChaosCluster();
  const [minority, majority] = await Promise.all([clientOf(t, cluster, 'n1'), clientOf(t, cluster, 'n2')]);
  await untilAnswered(() => majority.put('key', 'before', { level: 'ALL' }));
  await cluster.partition('n1 | n2 n3');

  t.is((await majority.put('key', 'during')).receipt.guarantee, 'linearizable');
  t.is((await majority.get('key')).value, 'during');

  const noticed = async (): Promise<boolean> => (await reaches(cluster, 'n1', 'n2')) === false;
  await until(async () => (await noticed()) && (await reaches(cluster, 'n1', 'n3')) === false);
  for (const call of [minority.put('key', 'lost'), minority.get('key')]) {
    const error = await refusal(call);
    t.is(error.code, 'UNAVAILABLE');
    t.true(error.definite);
    t.deepEqual([...(error.missing ?? [])].sort(), ['n2', 'n3']);
  }
  t.is((await minority.get('key', { allowStale: true })).value, 'before');

  await cluster.heal();
  t.deepEqual(await cluster.toxics(), []);
  t.is((await minority.get('key')).value, 'during');
  t.is((await minority.put('key', 'after', { level: 'ALL' })).receipt.acks, 3);
  t.is((await majority.get('key', { level: 'ALL' })).value, 'after');
});

test.serial('a one-way partition is detected at both ends and affects no other link', async (t) => {
  const cluster = await sharedChaosCluster();
  await cluster.partition('n1 > n2');
  const cut = (await cluster.toxics()).map(({ from, to }) => `${from} > ${to}`);
  t.deepEqual(cut, ['n1 > n2']);
  const links = [
    ['n1', 'n2', false],
    ['n2', 'n1', false],
    ['n1', 'n3', true],
    ['n2', 'n3', true],
    ['n3', 'n1', true],
    ['n3', 'n2', true],
  ] as const;
  await until(async () => {
    const matches = links.map(async ([from, to, isUp]) => (await reaches(cluster, from, to)) === isUp);
    return (await Promise.all(matches)).every(Boolean);
  }, 'only the links between n1 and n2 are down');
  const client = await cluster.connect({ timeoutMs: 30_000 });
  t.teardown(() => client.close());
  t.is((await client.put('key', 1)).receipt.guarantee, 'linearizable');
  await cluster.heal();
  t.is((await client.put('key', 2, { level: 'ALL' })).receipt.acks, 3);
});
