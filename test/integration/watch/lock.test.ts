/** Distributed locks, with separate clients that simulate separate processes. */
import { setTimeout } from 'node:timers/promises';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { connect, type Client } from '../../../src/index.js';
import { sharedChaosCluster } from '../shared-cluster.js';
import { until } from '../../until.js';

test.serial('competing clients hold a lock one at a time, with increasing fencing tokens', async (t) => {
  const cluster = await sharedChaosCluster();
  const clients = await Promise.all([1, 2, 3, 4].map(() => cluster.connect()));
  let holders = 0;
  const tokens: number[] = [];
  const work = async (db: Client): Promise<void> => {
    for (let round = 0; round < 5; round += 1) {
      await using lease = await db.lock('lock/turns', { ttlMs: 600_000 });
      holders += 1;
      t.is(holders, 1);
      tokens.push(lease.token);
      await db.put('lock/work', lease.token);
      holders -= 1;
    }
  };
  await Promise.all(clients.map(work));
  t.is(tokens.length, 20);
  t.deepEqual(
    tokens,
    tokens.toSorted((one, other) => one - other),
  );
  t.is(new Set(tokens).size, 20);
  await Promise.all(clients.map((db) => db.close()));
});

test.serial('lock honours waitMs and abort signals, and rejects a key that holds other data', async (t) => {
  const cluster = await sharedChaosCluster();
  await using db = await cluster.connect();
  await using lease = await db.lock('lock/held', { ttlMs: 600_000 });
  await t.throwsAsync(db.lock('lock/held', { waitMs: 50 }), { message: /still held by another caller/ });
  const end = new AbortController();
  const waiting = db.lock('lock/held', { signal: end.signal });
  end.abort();
  await t.throwsAsync(waiting, { code: 'ABORTED' });
  t.false(lease.signal.aborted);
  await db.put('lock/other', 'mine');
  await t.throwsAsync(db.lock('lock/other'), { message: /holds a value that is not a lock:/ });
});

test.serial(
  'a lock holder is notified of its loss in a partition, and the next holder gets a higher token',
  async (t) => {
    const cluster = await sharedChaosCluster();
    await using db = await cluster.connect();
    const lease = await db.lock('lock/lost', { ttlMs: 1_000 });
    await cluster.partition('n1 | n2 | n3');
    await until(() => lease.signal.aborted);
    t.regex(String(lease.signal.reason), /lock "lock\/lost" is lost/);
    await cluster.heal();
    await using next = await db.lock('lock/lost', { ttlMs: 600_000 });
    t.true(next.token > lease.token);
    await lease.release();
    t.false(next.signal.aborted);
  },
);

test.serial('a client that cannot watch waits for a lock by polling', async (t) => {
  const cluster = await sharedChaosCluster();
  await using db = await cluster.connect();
  await using alone = await connect({ nodes: cluster.addresses.slice(0, 1), discover: false });
  const lease = await db.lock('lock/deaf', { ttlMs: 600_000 });
  const waiting = alone.lock('lock/deaf');
  await t.throwsAsync(alone.watch().begun, { message: /cannot stream from n2, n3/ });
  const [before, sinceMs] = [alone.metrics().attempts, performance.now()];
  await setTimeout(1_000);
  // A slow machine can only lower the rate.
  const perSecond = (alone.metrics().attempts - before) / ((performance.now() - sinceMs) / 1_000);
  t.true(perSecond < 20, `${perSecond} attempts a second`);
  await lease.release();
  await using next = await waiting;
  t.true(next.token > lease.token);
});

test.serial('a user limited to a prefix can hold and wait for locks only under that prefix', async (t) => {
  await using cluster = await startCluster({ nodes: 1 });
  const token = await (await cluster.admin()).addUser('worker', { read: ['jobs/'], write: ['jobs/'] });
  await using holder = await connect({ nodes: cluster.addresses, token });
  await using waiter = await connect({ nodes: cluster.addresses, token });
  const lease = await holder.lock('jobs/a', { ttlMs: 600_000 });
  const waiting = waiter.lock('jobs/a');
  await until(async () => (await holder.get('jobs/a#lock-queue')).found);
  await holder.close();
  t.true((await waiting).token > lease.token);
  await t.throwsAsync(waiter.lock('other'), { code: 'PERMISSION_DENIED' });
});
