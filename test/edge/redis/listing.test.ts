/** KEYS, SCAN and DBSIZE agree with EXISTS, although the nodes list every key that may have a value. */
import test from 'ava';
import { fc } from '../../property-testing.js';
import type { RawRedis } from './raw-redis.js';
import { startTestEndpoint } from './redis-rig.js';

async function scanned(redis: RawRedis, options: string, first = '0'): Promise<string[]> {
  const found: string[] = [];
  let cursor = first;
  do {
    const [next, keys] = (await redis.say(`SCAN ${cursor} ${options}`)) as [string, string[]];
    found.push(...keys);
    cursor = next;
  } while (cursor !== '0');
  return found;
}

test('listings omit a key that is only locked, and include one that only a minority holds', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  await redis.say('MSET b 1 d 1 f 1');
  for (const key of ['a', 'c', 'cc', 'g']) store.lockedKeys.add(key);
  store.minorityKeys.add('d');
  for (const level of ['DEFAULT', 'ONE', 'QUORUM', 'ALL']) {
    await redis.say(`FULCRUM LEVEL ${level}`);
    t.deepEqual(await redis.say('KEYS *'), ['b', 'd', 'f']);
    t.deepEqual(await redis.say('KEYS c*'), []);
    t.deepEqual(await redis.say('KEYS [a-d]'), ['b', 'd']);
    t.is(await redis.say('DBSIZE'), 3);
    for (const count of [1, 2, 3, 100]) t.deepEqual(await scanned(redis, `COUNT ${count}`), ['b', 'd', 'f']);
  }
});

test("the cursor of another SCAN returns only keys of this one's database and pattern", async (t) => {
  const { redis } = await startTestEndpoint(t);
  const cursors: string[] = [];
  for (const database of [0, 2, 1]) {
    await redis.say(`SELECT ${database}`);
    await redis.say(`MSET a${database} 1 b${database} 1 c${database} 1`);
    for (const pattern of ['a*', 'c*'])
      cursors.push(((await redis.say(`SCAN 0 MATCH ${pattern} COUNT 1`)) as [string])[0]);
  }
  for (const [pattern, own] of Object.entries({ 'b*': ['b1'], '*': ['a1', 'b1', 'c1'] })) {
    const found = new Set<string>();
    for (const cursor of cursors) for (const key of await scanned(redis, `MATCH ${pattern}`, cursor)) found.add(key);
    t.deepEqual([...found].sort(), own);
  }
});

test('a listing reads no key that a scan confirms', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  for (let i = 0; i < 2_500; i += 1) store.store(`key${i}`, i);
  for (const level of ['QUORUM', 'ONE']) {
    await redis.say(`FULCRUM LEVEL ${level}`);
    t.is(await redis.say('DBSIZE'), 2_500);
    t.is(((await redis.say('KEYS *7')) as string[]).length, 250);
    t.is(store.calls.includes('page'), level === 'ONE', 'at QUORUM, one listing is enough');
  }
  t.false(store.calls.some((call) => call.startsWith('get')));
});

test('SCAN returns the keys of KEYS, at most COUNT at a time, in few calls however few of them match', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  const KEY_COUNT = 2_500;
  for (let i = 0; i < KEY_COUNT; i += 1) store.store(`key${i}`, i);
  for (let i = 0; i < KEY_COUNT; i += 9) store.lockedKeys.add(`key${i}7`.replace('key', 'kez'));
  const patterns = fc.constantFrom('*', '*7', '*77', '*y1234', '*none', 'key2*', 'key*9', '?ey24??');
  const counts = fc.option(fc.integer({ min: 10, max: 3_000 }));
  const property = fc.property(patterns, counts, fc.constantFrom('QUORUM', 'ONE'), async (pattern, count, level) => {
    await redis.say(`FULCRUM LEVEL ${level}`);
    const replies: string[][] = [];
    for (let cursor = '0'; cursor !== '0' || replies.length === 0;) {
      const command = `SCAN ${cursor} MATCH ${pattern}${count === null ? '' : ` COUNT ${count}`}`;
      const [next, keys] = (await redis.say(command)) as [string, string[]];
      replies.push(keys);
      cursor = next;
    }
    const expected = (await redis.say(`KEYS ${pattern}`)) as string[];
    t.deepEqual(replies.flat(), expected);
    t.true(replies.every(({ length }) => length <= (count ?? 50)));
    t.true(replies.length <= (2 * expected.length) / (count ?? 50) + KEY_COUNT / 1_000 + 3);
  });
  await fc.assert(property, {
    numRuns: 20,
    examples: [
      ['*77', null, 'QUORUM'],
      ['*7', 10, 'ONE'],
    ],
  });
});
