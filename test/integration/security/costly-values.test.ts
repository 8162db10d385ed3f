import test from 'ava';
import { COSTLY_VALUES } from '../../adapters/wire/costly-values.js';
import { RawRedis, replyText } from '../../edge/redis/raw-redis.js';
import { startCluster } from '../../../cluster/index.js';
import { UnaryClient } from '../calls/unary-client.js';
import { startGatewayProcess } from '../edge/gateway-process.js';
import { startRedisProcess } from '../edge/redis-process.js';

test('a node, the gateway and the Redis endpoint refuse costly values and keep serving', async (t) => {
  t.timeout(180_000);
  await using cluster = await startCluster({ nodes: 1 });
  const grpc = new UnaryClient(cluster.nodes[0]!.address);
  t.teardown(() => grpc.close());
  const [{ url }, { port }] = await Promise.all([startGatewayProcess(t, cluster), startRedisProcess(t, cluster)]);
  const redis = await RawRedis.connect(t, port);
  for (const [key, value, message] of COSTLY_VALUES) {
    await grpc.call('Put', { key, value, encoding: 'MSGPACK' });
    await t.throwsAsync(grpc.call('Get', { key, acceptEncoding: 'JSON' }), { message });
    t.regex(await (await fetch(`${url}/kv/${key}`)).text(), message);
    t.regex(replyText(await redis.ask('GET', key)), message);
    t.true(value.equals((await grpc.get(key)).value));
  }
  await using db = await cluster.connect();
  await db.put('wide', new Array(200).fill({ ['f'.repeat(50_000)]: 1 }));
  const keys = [...new Array<string>(64).fill('absent'), ...new Array<string>(500).fill('wide')];
  t.regex(replyText(await redis.ask('MGET', ...keys)), /Request fewer keys/);

  const value = { pattern: /\p{L}+/giu, error: new RangeError('r'), counts: { 404: 1 } };
  await db.put('ordinary', value);
  t.is(await redis.ask('EXPIRE', 'ordinary', 600), 1);
  t.deepEqual((await db.get('ordinary')).value, value);
});
