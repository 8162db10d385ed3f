import test from 'ava';
import { WatchedCluster } from '../watch/watched-cluster.js';
import { checkHiddenQueue } from './hidden-queue.js';

test('a lock queue is hidden when the SDK merges key lists itself', async (t) => {
  const cluster = new WatchedCluster(1);
  await cluster.settle(checkHiddenQueue(t, await cluster.connect()));
});

test('scans hide a long lock queue, and one that only records the lock expiry of an older SDK', async (t) => {
  const cluster = new WatchedCluster(2);
  const db = await cluster.connect();
  const waiters = Array.from({ length: 40 }, (_, ticket) => ({ id: String(ticket), ticket, expiresAtMs: 1 }));
  await cluster.settle(db.put('long#lock-queue', { waiters, inferred: null }));
  await cluster.settle(db.put('old', { holder: 'other', token: 1, ttlMs: 600_000 }));
  await t.throwsAsync(cluster.settle(db.lock('old', { waitMs: 0 })), { code: 'TIMEOUT' });
  t.true((await cluster.settle(db.get('old#lock-queue'))).found);
  t.deepEqual(
    (await cluster.settle(db.page())).items.map(({ key }) => key),
    ['old'],
  );
});
