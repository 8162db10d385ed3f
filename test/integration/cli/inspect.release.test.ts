import test, { type ExecutionContext } from 'ava';
import { startChaosCluster } from '../../../chaos/index.js';
import { startCluster } from '../../../cluster/index.js';
import { AdminPool } from '../../../src/adapters/grpc/admin/admin-pool.js';
import { USERS_KEY } from '../../../src/core/access/permissions.js';
import { connect } from '../../../src/index.js';
import { until } from '../../until.js';
import { connectToNode, untilAnswered } from '../calls/client-helpers.js';
import { RunningCli, workFolder } from './run-cli.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { emptyRecord } from '../../../src/core/register/register.js';
import { State } from '../../../src/core/register/state.js';
import { NO_VERSION } from '../../../src/core/register/version.js';
import { startWire } from '../../adapters/transport-harness.js';

interface Inspected {
  readonly verdict: string;
  readonly replicas: readonly { readonly node: string; readonly expiresAtMs?: number }[];
}

async function inspector(t: ExecutionContext, env: NodeJS.ProcessEnv) {
  const folder = await workFolder(t);
  const run = (...args: string[]) => new RunningCli(folder, ['inspect', ...args], undefined, env).finished;
  return { run, json: async (key: string) => JSON.parse((await run(key, '--json')).out) as Inspected };
}

test.serial('inspect shows copies diverge in a partition and converge after it', async (t) => {
  t.timeout(240_000);
  const cluster = await startChaosCluster({ nodes: 3, toxiproxy: 'embedded' });
  t.teardown(() => cluster.stop());
  const { run, json } = await inspector(t, { FULCRUM_CLUSTER: cluster.file });
  const db = await connect({ nodes: [cluster.nodes[1]!.address], discover: false, timeoutMs: 30_000 });
  t.teardown(() => db.close());
  await db.put('stock', 1, { level: 'ALL' });
  await cluster.partition('n1 | n2 n3');
  await until(() =>
    db.put('stock', '\u001b[2J\u009b', { ttlMs: 3_600_000 }).then(
      () => true,
      () => false,
    ),
  );
  const split = await json('stock');
  t.like(split, {
    verdict: 'diverged',
    replicas: [{ node: 'n1', state: 'behind', value: 1 }, { state: 'newest' }, { state: 'newest' }],
  });
  t.true(split.replicas[1]!.expiresAtMs! > Date.now());
  const { out } = await run('stock');
  t.regex(out, /n1 +behind +1 .*n2 +newest +"\\u001b\[2J\\u009b".*The replicas differ: n1 is behind/s);
  await cluster.heal();
  const healed = await connectToNode(t, cluster.nodes[0]!.address);
  await until(async () => (await untilAnswered(() => healed.get('stock', { level: 'ONE' }))).value !== 1);
  await until(async () => (await json('stock')).verdict === 'converged');
  t.is((await run('never-written')).code, 1);
  await cluster.kill('n1');
  t.like(await json('stock'), { verdict: 'unknown', replicas: [{ node: 'n1', content: 'unknown' }] });
});

test.serial('inspect finds the replicas from one address, and needs the read permission on the key', async (t) => {
  t.timeout(240_000);
  const cluster = await startCluster({ nodes: 3, replicas: 2 });
  t.teardown(() => cluster.stop());
  const { receipt } = await (await cluster.connect()).put('shop/1', 'book', { level: 'ALL' });
  const other = cluster.nodes.find(({ id }) => !receipt.replicas.includes(id))!;
  const pool = new AdminPool(undefined);
  t.teardown(() => pool.close());
  await t.throwsAsync(pool.at(other.address).inspect(USERS_KEY, 30_000), { message: /reserved/ });

  const token = await (await cluster.admin()).addUser('ada', { read: ['shop/'] });
  const { run, json } = await inspector(t, { FULCRUM_URL: `fulcrum://${token}@${other.address}` });
  await until(async () => /PERMISSION_DENIED/.test((await run('other')).err));
  await until(async () => (await json('shop/1')).verdict === 'converged');
  t.deepEqual(
    (await json('shop/1')).replicas.map(({ node }) => node),
    receipt.replicas.toSorted(),
  );
  t.regex((await run('shop/1', '--nodes', other.address)).err, /UNAUTHENTICATED/);
  t.is((await run('k'.repeat(2_000))).code, 2);
});

test.serial('inspect shows the lock of a transaction on a key that has no value yet', async (t) => {
  const { admin, server } = await startWire();
  t.teardown(() => server.stop());
  const write = { value: Buffer.from('new'), encoding: 'bytes', expiresAt: 0 } as const;
  const attempt = { ...NO_VERSION, slot: 0, generation: 0 };
  const state = State.absent(0).with({ intent: { attempt, holdMs: 250, recoverAt: 0, stamp: NO_VERSION, write } });
  admin.inspect = (_key, done) =>
    done({ voters: ['n1'], learners: [], addresses: {}, record: { ...emptyRecord(NO_BALLOT), state } });
  const { run, json } = await inspector(t, { FULCRUM_URL: `fulcrum://${server.address}` });
  t.like(await json('key'), { replicas: [{ content: 'absent', lock: 'put' }] });
  t.regex((await run('key')).out, /The copy on n1 is locked by a transaction \(put\)/);
});
