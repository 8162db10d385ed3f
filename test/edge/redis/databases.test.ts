/** Tests the isolation of the numbered databases. */
import test from 'ava';
import { startTestEndpoint } from './redis-rig.js';

test('keys that resemble the stored form of another database stay separate', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  const names = ['k', 'ÿ', 'db1:k', '$bytes:db1:k', '☃'].map((name) => Buffer.from(name));
  names.push(Buffer.from('db1:ÿ', 'latin1'), Buffer.of(0xff));
  for (const database of [0, 1, 15]) {
    await redis.ask('SELECT', database);
    for (const [index, name] of names.entries()) t.is(await redis.ask('SETNX', name, `${database}/${index}`), 1);
  }
  for (const database of [0, 1, 15]) {
    await redis.ask('SELECT', database);
    t.deepEqual(
      await redis.ask('MGET', ...names),
      names.map((_, index) => `${database}/${index}`),
    );
    t.is(await redis.say('DBSIZE'), names.length);
    t.deepEqual(((await redis.say('KEYS *')) as string[]).sort(), names.map((name) => name.toString('latin1')).sort());
    const scanned: string[] = [];
    let cursor = '0';
    do {
      const [next, keys] = (await redis.say(`SCAN ${cursor} MATCH db1* COUNT 1`)) as [string, string[]];
      scanned.push(...keys);
      cursor = next;
    } while (cursor !== '0');
    t.deepEqual(scanned.sort(), ['db1:k', 'db1:ÿ']);
  }
  t.deepEqual([store.valueOf('k'), store.valueOf('$bytes:db1:k')].map(String), ['0/0', '1/0']);
});

test('FLUSHDB empties the selected database, and FLUSHALL all of them', async (t) => {
  const { redis } = await startTestEndpoint(t);
  const inEach = async (line: string): Promise<unknown[]> => {
    const replies = [];
    for (const database of [0, 1, 10]) {
      await redis.ask('SELECT', database);
      replies.push(await redis.say(line));
    }
    return replies;
  };
  await inEach('SET k v');
  for (const line of ['SELECT 1', 'FLUSHDB']) await redis.say(line);
  t.deepEqual(await inEach('EXISTS k'), [1, 0, 1]);
  for (const line of ['RESET', 'FLUSHDB']) await redis.say(line);
  t.deepEqual(await inEach('EXISTS k'), [0, 0, 1]);
  for (const line of ['SELECT 1', 'FLUSHALL']) await redis.say(line);
  t.deepEqual(await inEach('EXISTS k'), [0, 0, 0]);
});

test('keyspace notifications name the database', async (t) => {
  const { redis, another } = await startTestEndpoint(t);
  const writer = await another();
  await redis.say('SUBSCRIBE __keyevent@0__:set');
  await redis.say('SUBSCRIBE __keyspace@3__:k');
  for (const line of ['SELECT 2', 'SET k v', 'SELECT 3', 'SET k v', 'SELECT 0', 'SET last v']) await writer.say(line);
  t.deepEqual(await redis.next(), ['message', '__keyspace@3__:k', 'set']);
  t.deepEqual(await redis.next(), ['message', '__keyevent@0__:set', 'last']);
});

for (const mode of ['ON', 'ON BCAST PREFIX k'])
  test(`CLIENT TRACKING ${mode} ignores other databases`, async (t) => {
    const { redis, another } = await startTestEndpoint(t);
    const writer = await another();
    for (const line of ['HELLO 3', 'SELECT 1', `CLIENT TRACKING ${mode}`, 'GET k1']) await redis.say(line);
    await redis.transact('GET k2', 'TTL k2');
    await redis.say('SELECT 2');
    for (const line of ['SET k1 v', 'SELECT 1', 'SET k2 v']) await writer.say(line);
    t.deepEqual(await redis.next(), ['invalidate', ['k2']]);
  });
