import test from 'ava';
import { startTestEndpoint } from './redis-rig.js';

const HOUR_MS = 3_600_000;

for (const clockErrorMs of [HOUR_MS, -HOUR_MS])
  test(`an endpoint whose clock is ${clockErrorMs} ms off uses the cluster's time for expiry`, async (t) => {
    const { redis, store } = await startTestEndpoint(t, { clockErrorMs });
    await redis.ask('SET', 'relative', 'a', 'PX', '600000');
    await redis.ask('SET', 'absolute', 'a', 'PXAT', String(Math.floor(store.clusterTimeMs()) + 600_000));
    for (const key of ['relative', 'absolute']) {
      await redis.ask('APPEND', key, 'b');
      t.is(await redis.ask('STRLEN', key), 2);
      t.is(await redis.ask('PTTL', key), 600_000);
    }
  });
