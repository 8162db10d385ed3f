/** The per-user client pool never closes a client that a request, a stream or a Redis connection still uses. */
import test, { type ExecutionContext } from 'ava';
import { systemClock } from '../../../src/adapters/system/system-clock.js';
import { systemRandom } from '../../../src/adapters/system/system-random.js';
import type { Client } from '../../../src/client/client.js';
import { UploadBudget } from '../../../src/core/limits/upload-budget.js';
import { UserClients } from '../../../src/edge/gateway/user-clients.js';
import { startRedisServer } from '../../../src/edge/redis/redis-server.js';
import { until } from '../../until.js';
import { MemoryStore } from '../redis/memory-store.js';
import { RawRedis } from '../redis/raw-redis.js';

const USERS = Array.from({ length: 64 }, (_, index) => `user${index}`);

/** Returns a pool and the events of its clients, such as `close ada`. */
function poolOf(connecting = Promise.resolve()): { users: UserClients; events: string[] } {
  const events: string[] = [];
  const users = new UserClients(async (token) => {
    events.push(`connect ${token}`);
    await connecting;
    return Object.assign(new MemoryStore(systemClock), {
      close: () => events.push(`close ${token}`),
      ...(token === 'ada' && { nearCache: { invalidate: () => events.push('clear ada') } }),
    }) as unknown as Client;
  });
  return { users, events };
}

async function visit(users: UserClients, tokens = USERS): Promise<void> {
  for (const token of tokens) await users.use(token, () => Promise.resolve());
}

async function openStream(users: UserClients, token: string): Promise<() => Promise<void>> {
  const stream = new AbortController();
  await users.use(token, (_, keepOpen) => Promise.resolve(keepOpen(stream.signal)));
  return () => Promise.resolve(stream.abort());
}

const ofAda = (events: readonly string[]): string[] => events.filter((event) => event.endsWith('ada'));

test('a client with a request in flight is not evicted', async (t) => {
  const { users, events } = poolOf();
  await users.use('ada', () => visit(users));
  t.deepEqual(ofAda(events), ['connect ada']);
  t.true(events.includes('close user0'));
});

test('an evicted client loses its cache, and closes after its last stream', async (t) => {
  const { users, events } = poolOf();
  const [first, second] = [await openStream(users, 'ada'), await openStream(users, 'ada')];
  await visit(users);
  await first();
  t.deepEqual(ofAda(events), ['connect ada', 'clear ada']);
  await second();
  t.deepEqual(ofAda(events), ['connect ada', 'clear ada', 'close ada']);
});

test('an evicted client with a stream returns to the pool with its user', async (t) => {
  const { users, events } = poolOf();
  const end = await openStream(users, 'ada');
  await visit(users, [...USERS, 'ada']);
  await end();
  t.deepEqual(ofAda(events), ['connect ada', 'clear ada']);
});

test('users with streams do not lock out further users, and close with the pool', async (t) => {
  const { users, events } = poolOf();
  for (const token of [...USERS, 'ada']) await openStream(users, token);
  t.false(events.some((event) => event.startsWith('close')));
  await users.close();
  t.is(events.filter((event) => event.startsWith('close')).length, 65);
});

async function redisOn(t: ExecutionContext, users: UserClients): Promise<() => Promise<RawRedis>> {
  const silent = (): void => undefined;
  const log = { debug: silent, info: silent, warn: silent, error: silent };
  const deps = { client: new MemoryStore(systemClock), users, clock: systemClock, random: systemRandom, log };
  const uploads = new UploadBudget(systemClock);
  const server = await startRedisServer({ ...deps, uploads, version: '0.0.0', host: '127.0.0.1', port: 0 });
  t.teardown(() => server.close());
  return () => RawRedis.connect(t, server.port);
}

test('the client of an idle Redis connection is not evicted', async (t) => {
  const { users, events } = poolOf();
  const redis = await (await redisOn(t, users))();
  t.is(await redis.say('AUTH ada'), 'OK');
  await visit(users);
  t.deepEqual(ofAda(events), ['connect ada']);
});

test('a Redis connection that closes during AUTH releases its client', async (t) => {
  let connected = (): void => undefined;
  const { users, events } = poolOf(new Promise((resolve) => (connected = resolve)));
  const dial = await redisOn(t, users);
  const [leaving, observer] = [await dial(), await dial()];
  leaving.socket.write('AUTH ada\r\n');
  await until(() => events.includes('connect ada'));
  leaving.socket.resetAndDestroy();
  await until(async () => ((await observer.say('INFO clients')) as string).includes('connected_clients:1'));
  connected();
  await observer.say('PING');
  await visit(users);
  t.true(events.includes('close ada'));
});
