import test from 'ava';
import { clockSkew, startChaosCluster } from '../../../chaos/index.js';
import { until } from '../../until.js';

const HOUR_MS = 3_600_000;

test('an idle client learns that most clocks have stepped forward, and its next TTL counts from then', async (t) => {
  const cluster = await startChaosCluster({ toxiproxy: 'embedded' });
  t.teardown(() => cluster.stop());
  const db = await cluster.connect({ timeoutMs: 20_000 });
  for (const node of ['n1', 'n2']) await cluster.inject(clockSkew(cluster, node, { offsetMs: HOUR_MS }));
  await until(() => db.clusterTimeMs() > Date.now() + HOUR_MS / 2, 'the client has the new time');
  await db.put('login', 'ada', { ttlMs: 600_000 });
  t.true((await db.get('login')).found);
});
