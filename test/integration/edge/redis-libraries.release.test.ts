/** Unmodified lock and rate-limit libraries, through two Redis endpoints while a node is killed. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import fastifyRateLimit from '@fastify/rate-limit';
import test, { type ExecutionContext } from 'ava';
import express from 'express';
import { rateLimit } from 'express-rate-limit';
import fastify from 'fastify';
import { Redis } from 'ioredis';
import { RedisStore, type RedisReply } from 'rate-limit-redis';
import { RateLimiterRedis, RateLimiterRes } from 'rate-limiter-flexible';
import { Mutex } from 'redis-semaphore';
import Redlock from 'redlock';
import type { LocalCluster } from '../../../cluster/index.js';
import { sharedCluster } from '../shared-cluster.js';
import { startRedisProcess, type RedisProcess } from './redis-process.js';
import { AFTER_FILE } from './file-teardown.js';

const LIBRARIES = 5;
const CALLERS = 4;
const ROUNDS = 6;
const CALLS = CALLERS * ROUNDS;
const LIMIT = 20;
/** Longer than the test, so that no lock or window expires. */
const TTL_MS = 600_000;
/** The pause of a caller that waits for a lock. Each attempt runs a script on the cluster. */
const RETRY_MS = 100;

/** Acquires a lock and returns the function that releases it. */
type Acquire = () => Promise<() => Promise<unknown>>;
/** Makes one request. Returns the remaining quota, or undefined if the request was limited. */
type Consume = () => Promise<number | undefined>;

function redlock(redis: Redis): Acquire {
  const locks = new Redlock([redis as unknown as Redlock.CompatibleRedisClient], {
    retryCount: -1,
    retryDelay: RETRY_MS,
    retryJitter: 10,
  });
  return async () => {
    const lock = await (await locks.lock('redlock', TTL_MS)).extend(TTL_MS);
    return async () => lock.unlock();
  };
}

function mutex(redis: Redis): Acquire {
  return async () => {
    const lock = new Mutex(redis, 'semaphore', {
      lockTimeout: TTL_MS,
      acquireTimeout: TTL_MS,
      retryInterval: RETRY_MS,
    });
    await lock.acquire();
    return () => lock.release();
  };
}

function flexible(redis: Redis): Consume {
  const limiter = new RateLimiterRedis({ storeClient: redis, points: LIMIT, duration: TTL_MS / 1_000 });
  return async () => {
    try {
      return (await limiter.consume('caller')).remainingPoints;
    } catch (error) {
      if (error instanceof RateLimiterRes) return undefined;
      throw error;
    }
  };
}

async function expressLimiter(t: ExecutionContext, redis: Redis): Promise<Consume> {
  const sendCommand = (name: string, ...args: string[]): Promise<RedisReply> =>
    redis.call(name, ...args) as Promise<RedisReply>;
  const server = express()
    .use(rateLimit({ windowMs: TTL_MS, limit: LIMIT, store: new RedisStore({ sendCommand }) }))
    .get('/', (_, response) => void response.send('ok'))
    .listen(0, '127.0.0.1');
  t.teardown(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return () => request(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
}

async function fastifyLimiter(t: ExecutionContext, redis: Redis): Promise<Consume> {
  const app = fastify({ forceCloseConnections: true });
  t.teardown(() => app.close());
  await app.register(fastifyRateLimit, { redis, max: LIMIT, timeWindow: TTL_MS });
  const url = await app.get('/', () => 'ok').listen({ port: 0, host: '127.0.0.1' });
  return () => request(url);
}

async function request(url: string): Promise<number | undefined> {
  const response = await fetch(url);
  const body = await response.text();
  if (response.status === 429) return undefined;
  if (!response.ok) throw new Error(body);
  return Number(response.headers.get('x-ratelimit-remaining'));
}

let endpoints: readonly RedisProcess[] | undefined;

/** Connects the callers in turn to two endpoints, which all tests share. */
async function connectCallers(t: ExecutionContext, cluster: LocalCluster): Promise<Redis[]> {
  endpoints ??= await Promise.all([startRedisProcess(AFTER_FILE, cluster), startRedisProcess(AFTER_FILE, cluster)]);
  const clients = Array.from({ length: CALLERS }, (_, index) => new Redis(endpoints![index % 2]!.port, '127.0.0.1'));
  t.teardown(() => clients.forEach((client) => client.disconnect()));
  return clients;
}

/**
 * Returns a function that callers await after each round. All callers wait for each other after their second round, and
 * `kill` runs a few calls later, so that every library has requests in flight.
 */
function killMidway(kill: () => Promise<unknown>): (round: number) => Promise<void> {
  const waiting: (() => void)[] = [];
  let laterCalls = 0;
  return async (round) => {
    if (round > 1 && (laterCalls += 1) === 10) await kill();
    if (round !== 1) return;
    await new Promise<void>((resolve) => {
      if (waiting.push(resolve) === LIBRARIES * CALLERS) for (const resume of waiting) resume();
    });
  };
}

// Each node is killed once, so that every key loses its primary in one of the tests.
for (const victim of ['n1', 'n2', 'n3']) {
  test.serial(`locks exclude each other and rate limiters count exactly while ${victim} is killed`, async (t) => {
    const cluster = await sharedCluster();
    const clients = await connectCallers(t, cluster);
    const step = killMidway(() => cluster.kill(victim));
    await clients[0]!.flushdb();

    const checkLock = async (name: string, create: (redis: Redis) => Acquire): Promise<void> => {
      let [holders, maxHolders] = [0, 0];
      const work = clients.map(async (redis) => {
        const acquire = create(redis);
        for (let round = 0; round < ROUNDS; round += 1) {
          const release = await acquire();
          maxHolders = Math.max(maxHolders, (holders += 1));
          await redis.set(`${name}/count`, Number(await redis.get(`${name}/count`)) + 1);
          holders -= 1;
          await release();
          await step(round);
        }
      });
      await Promise.all(work);
      t.is(maxHolders, 1, name);
      t.is(await clients[0]!.get(`${name}/count`), `${CALLS}`, name);
    };

    const checkLimiter = async (name: string, key: string, callers: readonly Consume[]): Promise<void> => {
      const remaining: number[] = [];
      const work = callers.map(async (consume) => {
        for (let round = 0; round < ROUNDS; round += 1) {
          const left = await consume();
          if (left !== undefined) remaining.push(left);
          await step(round);
        }
      });
      await Promise.all(work);
      t.deepEqual(
        remaining.sort((a, b) => a - b),
        Array.from({ length: LIMIT }, (_, index) => index),
        name,
      );
      const [stored] = await clients[0]!.keys(key);
      t.is(await clients[0]!.get(stored!), `${CALLS}`, name);
    };

    const onExpress = await Promise.all(clients.map((redis) => expressLimiter(t, redis)));
    const onFastify = await Promise.all(clients.map((redis) => fastifyLimiter(t, redis)));
    await Promise.all([
      checkLock('redlock', redlock),
      checkLock('redis-semaphore', mutex),
      checkLimiter('rate-limit-redis', 'rl:*', onExpress),
      checkLimiter('@fastify/rate-limit', 'fastify-rate-limit-*', onFastify),
      checkLimiter('rate-limiter-flexible', 'rlflx:*', clients.map(flexible)),
    ]);
  });
}
