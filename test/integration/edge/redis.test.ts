/** `fulcrum redis` in front of a real cluster, tested with ioredis, node-redis and redis-cli. */
import { execFile, spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { AddressInfo } from 'node:net';
import { isDeepStrictEqual, promisify } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import { RedisStore } from 'connect-redis';
import express from 'express';
import session from 'express-session';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { clusterWithRedisPort } from '../../../bench/measures/redis-endpoints.js';
import { randomFreePorts, randomPortRange } from '../../../cluster/processes/ports.js';
import { RunningCli, workFolder } from '../cli/run-cli.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { startRedisProcess, type RedisProcess } from './redis-process.js';
import { AFTER_FILE } from './file-teardown.js';
import { until } from '../../until.js';

const HAS_REDIS_CLI = spawnSync('redis-cli', ['--version']).status === 0;
const withRedisCli = HAS_REDIS_CLI ? test.serial : test.serial.skip;

declare module 'express-session' {
  interface SessionData {
    visits: number;
  }
}

function ioredis(t: ExecutionContext, port: number): Redis {
  const redis = new Redis(port, '127.0.0.1');
  t.teardown(() => redis.disconnect());
  return redis;
}

/** Retries a command on TRYAGAIN, as an application would. An idempotent one may be retried on more errors. */
function untilTaken<T extends object | string | number>(run: () => Promise<T>, transient = /^TRYAGAIN/): Promise<T> {
  const ignoreTransient = (error: unknown): undefined => {
    if (!transient.test((error as Error).message)) throw error;
  };
  return until(() => run().catch(ignoreTransient), run.toString());
}

let endpoint: RedisProcess | undefined;

/** Returns the endpoint of the shared cluster, with all nodes running. */
async function sharedEndpoint(): Promise<RedisProcess> {
  const cluster = await sharedCluster();
  return (endpoint ??= await startRedisProcess(AFTER_FILE, cluster));
}

test.serial('ioredis stores, counts, pipelines and scans; the SDK sees the same keys', async (t) => {
  const cluster = await sharedCluster();
  const { port, cli } = await startRedisProcess(t, cluster);
  const redis = ioredis(t, port);
  const setAtMs = Date.now();
  const assertTtl = async (): Promise<void> => {
    const ttl = await redis.ttl('io/greeting');
    t.true(ttl <= 1_000 && ttl >= Math.floor(1_000 - (Date.now() - setAtMs) / 1_000), `a TTL of ${ttl} s`);
  };
  t.is(await redis.set('io/greeting', 'hello', 'EX', 1_000), 'OK');
  await assertTtl();
  t.is(await redis.set('io/greeting', 'again', 'KEEPTTL'), 'OK');
  await assertTtl();
  t.deepEqual(await redis.getBuffer('io/greeting'), Buffer.from('again'));
  const results = await untilTaken(async () => {
    const pipeline = redis.pipeline();
    for (let i = 0; i < 1_000; i += 1) pipeline.set(`io/many/${i}`, i).get(`io/many/${i}`);
    const answers = (await pipeline.exec())!;
    for (const [error] of answers) if (error !== null) throw error;
    return answers;
  }, /^(TRYAGAIN|OUTCOME_UNKNOWN)/);
  t.deepEqual(
    results,
    results.map((_, index) => [null, index % 2 === 0 ? 'OK' : `${(index - 1) / 2}`]),
  );
  const found = new Set<string>();
  for await (const keys of redis.scanStream({ match: 'io/many/*', count: 200 }))
    for (const key of keys as string[]) found.add(key);
  t.is(found.size, 1_000);
  await t.throwsAsync(redis.hset('io/hash', 'a', 1), { message: /HSET is not supported: Fulcrum has no hashes/ });

  const client = await clientOf(t, cluster);
  t.deepEqual((await client.get('io/greeting')).value, Buffer.from('again'));
  await client.put('io/object', { name: 'ada' });
  t.is(await redis.get('io/object'), '{"name":"ada"}');
  cli.child.kill('SIGTERM');
  t.is((await cli.finished).code, 0);
});

test.serial('node-redis works over RESP3 and can read receipts', async (t) => {
  const { port } = await sharedEndpoint();
  const redis = createClient({ RESP: 3, url: `redis://127.0.0.1:${port}` });
  await redis.connect();
  t.teardown(() => redis.destroy());
  await redis.sendCommand(['FULCRUM', 'LEVEL', 'ALL']);
  t.is(await redis.set('node/key', 'v', { expiration: { type: 'PX', value: 60_000 }, condition: 'NX' }), 'OK');
  const receipt = { ...(await redis.sendCommand<object>(['FULCRUM', 'RECEIPT'])) };
  t.like(receipt, { operation: 'put', level: 'ALL', guarantee: 'linearizable', durableCopies: 3 });
  t.is(await redis.wait(2, 100), 2);
  t.deepEqual(await redis.mGet(['node/key', 'node/none']), ['v', null]);
  t.is(await redis.incr('node/count'), 1);
  t.is(await redis.incrByFloat('node/count', 0.5), '1.5');
  const keys: string[] = [];
  for await (const some of redis.scanIterator({ MATCH: 'node/*' })) keys.push(...some);
  t.deepEqual(keys.sort(), ['node/count', 'node/key']);
});

withRedisCli('redis-cli receives standard Redis replies', async (t) => {
  const { port } = await sharedEndpoint();
  const say = async (...words: string[]): Promise<string> =>
    (await promisify(execFile)('redis-cli', ['-p', String(port), ...words])).stdout.trim();
  t.is(await say('SET', 'cli/key', 'value'), 'OK');
  t.is(await say('GET', 'cli/key'), 'value');
  t.is(await say('--scan', '--pattern', 'cli/*'), 'cli/key');
  t.is(await say('-3', 'EXISTS', 'cli/key', 'cli/none'), '1');
  t.regex(await say('LPUSH', 'cli/list', 'a'), /LPUSH is not supported: Fulcrum has no lists/);
});

test.serial('ioredis receives keyspace notifications, and node-redis receives cache invalidations', async (t) => {
  const cluster = await sharedCluster();
  const { port } = await sharedEndpoint();
  const client = await clientOf(t, cluster);
  const listener = ioredis(t, port);
  const told: string[] = [];
  listener.on('pmessage', (_pattern, channel: string, event: string) => void told.push(`${channel} ${event}`));
  await listener.psubscribe('__keyspace@0__:news/*');
  const caching = createClient({
    url: `redis://127.0.0.1:${port}`,
    RESP: 3,
    clientSideCache: { ttl: 0, maxEntries: 100, evictPolicy: 'LRU' },
  });
  await caching.connect();
  t.teardown(() => caching.destroy());
  await client.put('news/1', 'old');
  const reads = async (value: string): Promise<boolean> => (await caching.get('news/1')) === value;
  await until(() => reads('old'));
  await client.put('news/1', 'new');
  await until(() => reads('new'));
  await client.delete('news/1');
  await until(() => told.includes('__keyspace@0__:news/1 del'));
  t.is(told[0], '__keyspace@0__:news/1 set');
});

test.serial('concurrent INCRs through two Redis endpoints add up exactly while a node is killed', async (t) => {
  const cluster = await sharedCluster();
  const endpoints = [await sharedEndpoint(), await startRedisProcess(t, cluster)];
  const clients = Array.from({ length: 20 }, (_, index) => ioredis(t, endpoints[index % 2]!.port));
  const seen: number[] = [];
  const [each, keys] = [30, ['count/a', 'count/b', 'count/c']];
  let isKilled = false;
  const work = clients.map(async (redis, index) => {
    for (let i = 0; i < each; i += 1) {
      seen.push(await untilTaken(() => redis.incr(keys[(i + index) % keys.length]!)));
      if (seen.length > 150 && !isKilled) {
        isKilled = true;
        await cluster.kill('n2');
      }
    }
  });
  await Promise.all(work);
  t.true(isKilled);
  const sums = (await untilTaken(() => clients[0]!.mget(keys))).map(Number);
  t.is(sums[0]! + sums[1]! + sums[2]!, clients.length * each);
  const expected = sums.flatMap((sum) => Array.from({ length: sum }, (_, index) => index + 1)).sort((a, b) => a - b);
  t.deepEqual(
    seen.sort((a, b) => a - b),
    expected,
    'each counter value was returned once',
  );
});

test.serial('the sessions of an Express application survive a killed node', async (t) => {
  const cluster = await sharedCluster();
  const { port } = await startRedisProcess(t, cluster);
  const redis = createClient({ url: `redis://127.0.0.1:${port}` });
  await redis.connect();
  t.teardown(() => redis.destroy());
  const app = express();
  app.use(session({ store: new RedisStore({ client: redis }), secret: 's', resave: false, saveUninitialized: false }));
  app.get('/', (request, response) => {
    request.session.visits = (request.session.visits ?? 0) + 1;
    response.json(request.session.visits);
  });
  const server = app.listen(0, '127.0.0.1');
  t.teardown(() => void server.close());
  await new Promise((resolve) => server.once('listening', resolve));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const first = await fetch(url);
  t.is(await first.json(), 1);
  const cookie = first.headers.get('set-cookie')!.split(';', 1)[0]!;
  await cluster.kill('n1');
  for (let visit = 2; visit <= 10; visit += 1) {
    const response = await fetch(url, { headers: { cookie } });
    t.is(await response.json(), visit);
  }
});

test.serial('a node serves the Redis protocol if the cluster file sets its redis address', async (t) => {
  const folder = await workFolder(t);
  const first = await randomPortRange(3);
  const [address, http, redis] = [0, 1, 2].map((index) => `127.0.0.1:${first + index}`);
  const nodes = [{ id: 'n1', address, http, redis }];
  await writeFile(join(folder, 'cluster.json'), JSON.stringify({ name: 'redis', insecure: true, nodes }));
  const node = new RunningCli(folder, ['node', '--id', 'n1']);
  t.teardown(() => node.child.kill('SIGKILL'));
  await node.waitForOutput(/The node's Redis endpoint is listening/);
  const client = ioredis(t, first + 2);
  t.is(await client.set('own/redis', 'open'), 'OK');
  t.is(await client.get('own/redis'), 'open');
  t.is(await client.eval('return redis.call("GET", KEYS[1])', 1, 'own/redis'), 'open');
  client.disconnect();
  node.child.kill('SIGTERM');
  t.is((await node.finished).code, 0);
});

test.serial('the Redis endpoint of a node reads its own writes, whichever node is the primary', async (t) => {
  const [port] = (await randomFreePorts(1)) as [number];
  const cluster = await clusterWithRedisPort(port);
  t.teardown(() => cluster.stop());
  const redis = ioredis(t, port);
  redis.on('error', () => undefined);
  const receipt = async (): Promise<Record<string, unknown>> => {
    const said = (await redis.call('FULCRUM', 'RECEIPT')) as string[];
    const told = (field: string): string | undefined => said[said.indexOf(field) + 1];
    return { level: told('level'), coordinator: told('coordinator'), guarantee: told('guarantee') };
  };
  const HERE = { level: 'ONE', coordinator: 'n1', guarantee: 'eventual' };
  let writes = 0;
  for (let i = 0; i < 20; i += 1) {
    const key = `port/${i}`;
    const [set, length, got, counted, after, removed] = (await redis
      .pipeline()
      .set(key, i)
      .strlen(key)
      .get(key)
      .incr(key)
      .get(key)
      .del(key)
      .exec())!.map(([error, reply]) => error ?? reply);
    t.deepEqual([set, length, got, counted, after, removed], ['OK', `${i}`.length, `${i}`, i + 1, `${i + 1}`, 1]);
    // The endpoint uses other nodes while its own is starting or slow. Reads must be correct in that case too.
    const staysHere = async (): Promise<boolean> => {
      const value = `v${(writes += 1)}`;
      await redis.set(key, value);
      const written = await receipt();
      t.is(await redis.get(key), value);
      return isDeepStrictEqual([written, await receipt()], [HERE, HERE]);
    };
    await until(staysHere, `${key} is written and read at the port’s own node`);
    await redis.set(key, 'v');
  }
  await cluster.kill('n2');
  t.is(await redis.get('port/1'), 'v');
  t.is(await untilTaken(() => redis.set('port/1', 'w')), 'OK');
  t.is(await redis.get('port/1'), 'w');
});

test.serial('with --max-age, the Redis endpoint serves reads from its near cache', async (t) => {
  const cluster = await sharedCluster();
  const { port } = await startRedisProcess(t, cluster, '--max-age', '1h');
  const redis = ioredis(t, port);
  await redis.set('kept/key', 'v');
  t.is(await redis.get('kept/key'), 'v');
  const receipt = (await redis.call('FULCRUM', 'RECEIPT')) as string[];
  t.is(receipt[receipt.indexOf('coordinator') + 1], 'near-cache');
  await redis.call('FULCRUM', 'LEVEL', 'QUORUM');
  t.is(await redis.get('kept/key'), 'v');
  const asked = (await redis.call('FULCRUM', 'RECEIPT')) as string[];
  t.is(asked[asked.indexOf('guarantee') + 1], 'linearizable');
  await redis.set('kept/key', 'w');
  t.is(await redis.get('kept/key'), 'w');
});
