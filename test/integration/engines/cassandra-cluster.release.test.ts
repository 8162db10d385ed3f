/** The Cassandra engine on three nodes, where the consistency levels differ. */
import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import { startCassandra } from '../../../chaos/cassandra/cassandra-cluster.js';
import { initKeyspace } from '../../../src/adapters/cassandra/keyspace-init.js';
import { connect, type Level } from '../../../src/index.js';
import { withCassandra } from '../../chaos/cassandra/with-cassandra.js';
import { until } from '../../until.js';
import { refusal, untilAnswered } from '../calls/client-helpers.js';
import { testCalls } from './engine.js';

let starting: ReturnType<typeof startCassandra> | undefined;
let created: Promise<string> | undefined;

test.after.always('Cassandra is stopped', async () => (await starting)?.stop());

/** Starts the cluster and creates a keyspace on first use. Returns the keyspace's URL. */
function keyspace(): Promise<string> {
  return (created ??= (starting = startCassandra()).then(async ({ addresses }) => {
    const url = `cassandra://${addresses.join(',')}/calls`;
    await initKeyspace(url);
    return url;
  }));
}

testCalls('Cassandra', withCassandra as typeof test, async (t, options) => {
  t.timeout(240_000);
  const client = await connect({ url: await keyspace(), ...options });
  t.teardown(() => client.close());
  return client;
});

withCassandra('Cassandra: PC/EC reads at QUORUM are linearizable, except after a write at ONE', async (t) => {
  const db = await connect(await keyspace());
  t.teardown(() => db.close());
  const told = async (level: Level): Promise<unknown> => {
    await db.put('decided', level, { level });
    const { receipt } = await db.get('decided', { level: 'QUORUM' });
    return [receipt.guarantee, receipt.afterLatencyWrite];
  };
  t.deepEqual(await told('QUORUM'), ['linearizable', false]);
  t.deepEqual(await told('ONE'), ['quorum', true]);
  t.deepEqual(await told('QUORUM'), ['linearizable', false]);
});

withCassandra('Cassandra: each level stays available only while enough servers are running', async (t) => {
  t.timeout(240_000);
  const db = await connect({ url: `${await keyspace()}?policy=PA/EL`, level: 'QUORUM' });
  t.teardown(() => db.close());
  const cluster = await starting!;
  await db.put('alone', 1, { level: 'ALL' });
  await cluster.kill('n3');
  await untilAnswered(() => db.update<number>('alone', (n = 0) => n + 1, { opId: 'one down' }));
  t.is((await untilAnswered(() => db.get('alone'))).value, 2);
  await untilRefused(() => db.put('at all', 3, { level: 'ALL' }), { required: 3, received: 2 });

  await cluster.kill('n2');
  await untilRefused(() => db.put('at quorum', 4), { required: 2, received: 1 });
  await untilRefused(() => db.create('other', 4), { required: 2, received: 1 });
  const stale = await untilAnswered(() => db.get('alone', { allowStale: true }));
  t.like(stale, { value: 2, receipt: { guarantee: 'eventual', degraded: true } });
  t.like(await untilAnswered(() => db.put('at one', 5, { level: 'ONE' })), { receipt: { guarantee: 'eventual' } });

  await cluster.kill('n1');
  await Promise.all(['n1', 'n2', 'n3'].map((id) => cluster.start(id)));
  await untilAnswered(() => db.update<number>('alone', (n = 0) => n + 1, { opId: 'restarted' }));
  t.is((await untilAnswered(() => db.get('alone', { level: 'ALL' }))).value, 3);
});

/**
 * Retries until the call fails as UNAVAILABLE with `counts`. Calls time out until Cassandra detects the dead servers.
 */
async function untilRefused(call: () => Promise<unknown>, counts: object): Promise<void> {
  await until(async () => {
    const { code, required, received } = await refusal(call());
    return code === 'UNAVAILABLE' && isDeepStrictEqual({ required, received }, counts);
  });
}
