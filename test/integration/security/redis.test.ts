/** Tests the Redis endpoint with TLS, user authentication and permissions. */
import test from 'ava';
import { Redis } from 'ioredis';
import { startRedisProcess } from '../edge/redis-process.js';
import { until } from '../../until.js';
import { securedCluster } from './secured-cluster.js';

test('the Redis endpoint enforces authentication and permissions, with and without TLS', async (t) => {
  const { authority, cluster } = await securedCluster(t);
  const early = await startRedisProcess(t, cluster);
  const as = (port: number, token?: string, isEncrypted = false): Redis => {
    const [username, password] = token?.split(':') ?? [];
    const tls = isEncrypted ? { ca: authority.pem } : undefined;
    const redis = new Redis({ host: '127.0.0.1', port, username, password, tls, enableReadyCheck: false });
    redis.on('error', () => undefined);
    t.teardown(() => redis.disconnect());
    return redis;
  };
  const anonymousUser = as(early.port);
  t.is(await anonymousUser.get('shop/1'), 'carrots', 'without users everybody may read');

  const admin = await cluster.admin();
  const ada = await admin.addUser('ada', { read: ['shop/', '$bytes:db1:'], write: ['shop/carts/', '$bytes:db1:'] });
  await until(async () =>
    anonymousUser.get('shop/1').then(
      () => false,
      (error: unknown) => (error as Error).message.startsWith('NOAUTH'),
    ),
  );
  const late = await startRedisProcess(t, cluster);
  for (const { port } of [early, late]) {
    await t.throwsAsync(as(port).get('shop/1'), { message: /^NOAUTH/ });
    for (const isEncrypted of [false, true]) {
      const redis = as(port, ada, isEncrypted);
      t.is(await redis.get('shop/1'), 'carrots');
      t.is(await redis.incr(`shop/carts/${port}/${isEncrypted}`), 1);
      await t.throwsAsync(redis.set('shop/1', 'mine'), { message: /^NOPERM .*write/ });
      await t.throwsAsync(redis.get('lab/1'), { message: /^NOPERM .*read/ });
      const [read, write] = ['return redis.call("GET", KEYS[1])', 'return redis.pcall("SET", KEYS[1], "mine")'];
      t.is(await redis.eval(read, 1, 'shop/1'), 'carrots');
      t.is(await redis.eval(write, 1, 'shop/carts/script'), 'OK');
      await t.throwsAsync(redis.eval(write, 1, 'shop/1'), { message: /^NOPERM .*write/ });
      await t.throwsAsync(redis.eval(read, 1, 'lab/1'), { message: /^NOPERM .*read/ });
    }
  }

  const redis = as(late.port, ada);
  await t.throwsAsync(redis.multi().get('shop/1').del('shop/1').exec(), { message: /^NOPERM .*write/ });
  await redis.select(1);
  t.is(await redis.set('lab/1', 'mine'), 'OK');
  t.deepEqual(await redis.keys('*'), ['lab/1']);
  await redis.select(2);
  await t.throwsAsync(redis.get('shop/1'), { message: /^NOPERM .*read/ });
});
