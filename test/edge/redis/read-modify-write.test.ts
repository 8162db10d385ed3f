/** Tests read-modify-write commands with lost responses and concurrent writers. */
import test from 'ava';
import type { WriteFault } from './memory-store.js';
import { startTestEndpoint } from './redis-rig.js';

test('INCR takes effect exactly once if its request or response is lost', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  const fates: readonly WriteFault[] = ['lost', undefined, 'dropped', 'dropped', 'lost', 'lost', undefined];
  store.conditionalFaults.push(...fates);
  for (let i = 1; i <= 20; i += 1) t.is(await redis.say('INCR k'), i);
  t.true(store.calls.includes('resolve k'));
});

test('a SET with an unknown outcome is resent only if it was not applied', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  store.putFaults.push('lost', 'dropped', undefined);
  t.is(await redis.say('SET k 1'), 'OK');
  t.is(await redis.say('SET k 2'), 'OK');
  t.is(await redis.say('GET k'), '2');
  t.is(store.calls.filter((call) => call === 'put k').length, 3);
});

test('INCR retries after a conflicting write', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  let times = 3;
  store.interfere = (key) => {
    // A string rules out the native increment, so that every attempt is a compare-and-set.
    if (times-- > 0) store.store(key, String(times * 10));
  };
  t.is(await redis.say('INCR k'), 1);
  store.interfere = () => undefined;
  t.is(await redis.say('INCR k'), 2);
});

test('a failing command does not affect concurrent commands on the same key', async (t) => {
  const { redis, another } = await startTestEndpoint(t);
  await redis.say('SET k 5');
  const others = await Promise.all([another(), another(), another()]);
  const replies = await Promise.all([
    redis.say('INCR k'),
    others[0].say('INCRBY k x'),
    others[1].say('SETRANGE k 9999999 x'),
    others[2].say('INCR k'),
  ]);
  t.deepEqual(
    replies.map((reply) => typeof reply),
    ['number', 'string', 'string', 'number'],
  );
  t.is(await redis.say('GET k'), '7');
});

test('exactly one client acquires a SET NX lock, and only that client can release it', async (t) => {
  const { another } = await startTestEndpoint(t);
  const clients = await Promise.all(Array.from({ length: 20 }, another));
  const taken = await Promise.all(clients.map((client, index) => client.say(`SET lock ${index} NX PX 30000`)));
  t.is(taken.filter((reply) => reply === 'OK').length, 1);
  const owner = taken.indexOf('OK');
  const released = await Promise.all(clients.map((client, index) => client.say(`DELIFEQ lock ${index}`)));
  t.deepEqual(
    released,
    clients.map((_, index) => (index === owner ? 1 : 0)),
  );
});
