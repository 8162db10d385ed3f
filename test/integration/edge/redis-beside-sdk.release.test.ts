/** Redis commands while SDK clients use the same keys. */
import test from 'ava';
import { FulcrumError } from '../../../src/index.js';
import { RawRedis } from '../../edge/redis/raw-redis.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { startRedisProcess } from './redis-process.js';

/** Repeats `background` in four loops until `foreground` has finished. */
async function beside(background: () => Promise<unknown>, foreground: () => Promise<void>): Promise<void> {
  const stop = new AbortController();
  const loops = Array.from({ length: 4 }, async () => {
    while (!stop.signal.aborted) await background();
  });
  await Promise.all([...loops, foreground().finally(() => stop.abort())]);
}

test.serial('listings never show the key of a commit that fails', async (t) => {
  const cluster = await sharedCluster();
  const db = await clientOf(t, cluster, { timeoutMs: 30_000 });
  const redis = await RawRedis.connect(t, (await startRedisProcess(t, cluster)).port);
  await db.put('guard', 1);
  const commit = () => db.atomic().check('guard', 'absent').put('order/1', 'x').commit();
  await beside(
    () => t.throwsAsync(commit, { instanceOf: FulcrumError }),
    async () => {
      for (let i = 0; i < 10; i += 1) {
        t.deepEqual(await redis.say('KEYS *'), ['guard']);
        t.deepEqual(await redis.say('SCAN 0 MATCH order/*'), ['0', []]);
        t.is(await redis.say('DBSIZE'), 1);
      }
    },
  );
});

test.serial('INCR and increment share a counter: each call gets its own number', async (t) => {
  const cluster = await sharedCluster();
  const db = await clientOf(t, cluster, { timeoutMs: 30_000 });
  const redis = await RawRedis.connect(t, (await startRedisProcess(t, cluster)).port);
  await db.put('hits', 0, { ttlMs: 3_600_000 });
  const { expiresAtMs } = await db.get('hits');
  const numbers: unknown[] = [];
  await beside(
    async () => numbers.push((await db.increment('hits')).value),
    async () => {
      for (let i = 0; i < 15; i += 1) numbers.push(...(await Promise.all([1, 2, 3].map(() => redis.say('INCR hits')))));
    },
  );
  t.deepEqual(
    numbers.toSorted((a, b) => Number(a) - Number(b)),
    numbers.map((_, at) => at + 1),
  );
  t.like(await db.get('hits'), { value: numbers.length, expiresAtMs });
});
