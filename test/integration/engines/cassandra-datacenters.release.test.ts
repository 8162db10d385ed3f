/** Tests `consistency=local` against two real Cassandra datacenters of one node each. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { startCassandra } from '../../../chaos/cassandra/cassandra-cluster.js';
import { connect, type Client } from '../../../src/index.js';
import { withCassandra } from '../../chaos/cassandra/with-cassandra.js';
import { refusal, untilAnswered } from '../calls/client-helpers.js';
import { CLI } from '../cli/run-cli.js';

const DATACENTERS = ['eu', 'us'];

const fulcrum = (...args: readonly string[]) =>
  promisify(execFile)(process.execPath, [CLI, ...args], { timeout: 90_000 });

withCassandra('with consistency=local, a datacenter keeps serving after the other is lost', async (t) => {
  t.timeout(300_000);
  const cluster = await startCassandra(2, async (plan) => ({
    ...plan,
    nodes: plan.nodes.map((node, index) => ({ ...node, datacenter: DATACENTERS[index]! })),
  }));
  t.teardown(() => cluster.stop());
  const servers = `cassandra://${cluster.addresses.join(',')}`;
  const open = async (parameters: string): Promise<Client> => {
    const db = await connect({ url: `${servers}/shop?${parameters}`, level: 'QUORUM' });
    t.teardown(() => db.close());
    return db;
  };
  await fulcrum('cassandra', 'init', `${servers}/shop`, '--copies', 'eu=1,us=1');
  const everywhere = await open('datacenter=eu&policy=PC/EC');
  const us = await open('datacenter=us&consistency=local&policy=PC/EC');
  const within = (datacenter: string, guarantee: string): object => ({
    receipt: { guarantee: 'eventual', local: { datacenter, guarantee }, required: 1 },
  });

  const { receipt } = await untilAnswered(() => everywhere.put('global', 1));
  t.like(receipt, { guarantee: 'linearizable', local: undefined, required: 2 });
  t.like(await untilAnswered(() => us.put('from us', 1, { level: 'ALL' })), {
    receipt: { guarantee: 'eventual', local: { datacenter: 'us', guarantee: 'linearizable' }, required: 2 },
  });
  t.like(await untilAnswered(() => everywhere.get('from us')), { value: 1, receipt: { guarantee: 'quorum' } });

  await fulcrum('cassandra', 'init', `${servers}/european`, '--copies', 'eu=1');
  const error = await refusal(connect(`${servers}/european?datacenter=us&consistency=local`));
  t.like(error, { code: 'INVALID_ARGUMENT', retryable: false });
  t.regex(error.message, /no replication factor for datacenter us/);

  // The command must also exit, which it cannot if the driver keeps a connection open.
  await t.throwsAsync(fulcrum('cassandra', 'init', `${servers}/shop?datacenter=mars`), {
    code: 2,
    message: /mars.*(eu,us|us,eu)/,
  });

  await cluster.kill('n2');
  const fast = await open('datacenter=eu&consistency=local&policy=PA/EL');
  const strict = await open('datacenter=eu&consistency=local&policy=PC/EC');
  t.like(await untilAnswered(() => fast.put('one', 1, { level: 'ONE' })), {
    receipt: { guarantee: 'eventual', local: undefined },
  });
  t.like(await untilAnswered(() => fast.put('plain', 2)), within('eu', 'quorum'));
  t.like(await untilAnswered(() => fast.get('plain')), { value: 2, ...within('eu', 'quorum') });
  t.like(await untilAnswered(() => strict.create('n', 1, { opId: 'once' })), { receipt: { guarantee: 'eventual' } });
  t.like(await strict.create('n', 1, { opId: 'once' }), { receipt: { guarantee: 'eventual', replayed: true } });
  t.like(await strict.update<number>('n', (n = 0) => n + 1), within('eu', 'linearizable'));
  t.like(await strict.get('n'), { value: 2, ...within('eu', 'linearizable') });
  t.like(await strict.get('from us'), { value: 1, ...within('eu', 'quorum') });
  const keys: string[] = [];
  for await (const { key } of fast.scan()) keys.push(key);
  t.deepEqual(keys, ['from us', 'global', 'n', 'one', 'plain']);

  const brief = { timeoutMs: 1_000 };
  for (const call of [
    everywhere.get('global', brief),
    fast.get('plain', { ...brief, level: 'ALL' }),
    us.get('n', brief),
  ].map(refusal))
    t.true((await call).retryable);
});
