import test from 'ava';
import { WatchedCluster } from '../watch/watched-cluster.js';
import { checkHiddenQueue } from './hidden-queue.js';

test('a lock queue is hidden when the SDK merges key lists itself', async (t) => {
  const cluster = new WatchedCluster(1);
  await cluster.settle(checkHiddenQueue(t, await cluster.connect()));
});

test('scans hide a long lock queue, and a stored one without waiters', async (t) => {
  const cluster = new WatchedCluster(2);
  const db = await cluster.connect();
  const waiters = Array.from({ length: 40 }, (_, ticket) => ({ id: String(ticket), ticket, expiresAtMs: 1 }));
  await cluster.settle(db.put('long#lock-queue', { waiters, inferred: null }));
  await cluster.settle(db.put('old', { holder: 'other', token: 1, ttlMs: 600_000 }));
  await cluster.settle(db.put('old#lock-queue', { waiters: [], inferred: { version: 'v', expiresAtMs: 1 } }));
  t.deepEqual(
    (await cluster.settle(db.page())).items.map(({ key }) => key),
    ['old'],
  );
});
