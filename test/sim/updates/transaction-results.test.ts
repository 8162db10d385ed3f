/** A transaction with an opId applies once, and every repeat of the same request gets its result. */
import test from 'ava';
import { z } from 'zod';
import type { Client } from '../../../src/client/client.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { SEED } from '../../property-testing.js';
import { simulated } from '../collections/simulated-client.js';
import { NODES, WatchedCluster } from '../watch/watched-cluster.js';

const MISMATCH = { code: 'OP_MISMATCH' };
let ids = 0;

/** Like a route, writes another key in each run. */
async function create(db: Client, opId: string | undefined, request?: unknown) {
  let replayed = false;
  const id = await db.transaction(
    (tx) => {
      tx.put(`order/${(ids += 1)}`, opId ?? null);
      return ids;
    },
    { opId, request, onReceipt: (receipt) => void ({ replayed } = receipt) },
  );
  return { id, replayed };
}

simulated('a repeat gets the first result as a replay, and another request fails', async (t, db) => {
  const requests = [undefined, null, 'a', Buffer.from('a'), { tenant: 'a' }, { tenant: 'b' }];
  for (const [n, request] of requests.entries()) {
    const first = await create(db, `op ${n}`, request);
    t.false(first.replayed);
    t.deepEqual(await create(db, `op ${n}`, request), { ...first, replayed: true });
    for (const other of requests.toSpliced(n, 1)) await t.throwsAsync(create(db, `op ${n}`, other), MISMATCH);
  }
  t.is(await db.count({ prefix: 'order/' }), requests.length);
});

simulated('a repeat gets the result even if its own run throws or writes nothing', async (t, db) => {
  const [options, result] = [{ opId: 'op', request: 1 }, new Map([['at', new Date(5)]])];
  await db.transaction((tx) => (tx.put('seat', 1), result), options);
  t.deepEqual(await db.transaction(() => Promise.reject(new Error('taken')), options), result);
  t.deepEqual(await db.transaction<unknown>(() => 'taken', options), result);
});

simulated('a result is stored only with an opId and a write, and must be storable', async (t, db) => {
  await create(db, undefined, 'request');
  await db.transaction((tx) => tx.put('a', 1), { opId: 'no result' });
  await db.transaction(() => 1, { opId: 'no write', request: 1 });
  const unstorable = db.transaction((tx) => (tx.put('b', 1), () => 1), { opId: 'function' });
  await t.throwsAsync(unstorable, { code: 'INVALID_ARGUMENT', message: /stores its result/ });
  await t.throwsAsync(create(db, 'bad', Symbol('request')), { message: /its request/ });
  t.is(await db.count(), 2);
  await create(db, 'op');
  const { expiresAtMs } = await db.get('#result/root/op');
  t.true(expiresAtMs! - db.clusterTimeMs() > 24 * 3_600_000);
});

test('concurrent repeats agree on one result, while nodes crash and replies are lost', async (t) => {
  const cluster = new WatchedCluster(SEED);
  const { random } = cluster;
  const clients: Client[] = [];
  for (const node of NODES) clients.push(await cluster.connect(new Set(), { breaker: false }, node));
  cluster.losesReply = () => random.chance(0.1);
  const deliver = (db: Client, opId: string): ReturnType<typeof create> =>
    create(db, opId, opId).catch((error: unknown) => {
      if (!(error instanceof FulcrumError) || (error.definite && !error.retryable)) throw error;
      return deliver(db, opId);
    });
  for (let n = 0; n < 20; n += 1) {
    const node = cluster.sim.node(NODES[random.below(3)]!);
    cluster.sim.scheduler.after(random.below(12), undefined, () => node.crash());
    const answers = await cluster.settle(Promise.all([...clients, ...clients].map((db) => deliver(db, `op ${n}`))));
    cluster.heal();
    t.is(new Set(answers.map(({ id }) => id)).size, 1);
    t.true(answers.filter(({ replayed }) => !replayed).length <= 1);
    await cluster.pass(1_000);
    t.is((await cluster.settle(clients[0]!.get(`order/${answers[0]!.id}`))).value, `op ${n}`);
  }
  cluster.losesReply = () => false;
  t.is(await cluster.settle(clients[0]!.count({ prefix: 'order/' })), 20);
});

simulated('a collection of all keys omits the stored results', async (t, db) => {
  const all = db.collection('', z.string());
  await create(db, 'op');
  const keys = [`order/${(await create(db, 'op')).id}`];
  const watch = all.watch({ snapshot: true });
  watch.caughtUp.then(() => watch.return()).catch(() => undefined);
  t.deepEqual(await Array.fromAsync(watch, ({ key }) => key), keys);
  t.deepEqual(await Array.fromAsync(all.scan({ limit: 1 }), ({ key }) => key), keys);
  t.is(await all.count(), 1);
  await using map = await db.collection('').liveMap();
  t.deepEqual([...map.keys()], keys);
});
