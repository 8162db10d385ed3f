import test from 'ava';
import { replyText } from './raw-redis.js';
import { startTestEndpoint } from './redis-rig.js';

test('subscribers receive each keyspace and keyevent notification once', async (t) => {
  const { redis, another } = await startTestEndpoint(t);
  const listener = await another();
  t.deepEqual(await listener.say('SUBSCRIBE __keyspace@0__:a __keyevent@0__:del'), [
    'subscribe',
    '__keyspace@0__:a',
    1,
  ]);
  t.deepEqual(await listener.next(), ['subscribe', '__keyevent@0__:del', 2]);
  t.deepEqual(await listener.say('PSUBSCRIBE __keyspace@0__:b*'), ['psubscribe', '__keyspace@0__:b*', 3]);
  await redis.say('SET a 1');
  t.deepEqual(await listener.next(), ['message', '__keyspace@0__:a', 'set']);
  await redis.say('SET other 1');
  await redis.say('SET bee 1');
  t.deepEqual(await listener.next(), ['pmessage', '__keyspace@0__:b*', '__keyspace@0__:bee', 'set']);
  await redis.say('DEL a');
  t.deepEqual(await listener.next(), ['message', '__keyspace@0__:a', 'del']);
  t.deepEqual(await listener.next(), ['message', '__keyevent@0__:del', 'a']);
  t.deepEqual(await listener.say('PING'), ['pong', '']);
  t.deepEqual(await listener.say('UNSUBSCRIBE'), ['unsubscribe', '__keyspace@0__:a', 2]);
  t.deepEqual(await listener.next(), ['unsubscribe', '__keyevent@0__:del', 1]);
  t.deepEqual(await listener.say('PUNSUBSCRIBE'), ['punsubscribe', '__keyspace@0__:b*', 0]);
  await redis.say('SET a 2');
  t.is(await listener.say('PING'), 'PONG');
  t.regex(replyText(await listener.say('SUBSCRIBE news')), /^-ERR Cannot subscribe to 'news'/);
  t.is(await redis.say('CONFIG SET notify-keyspace-events KEA'), 'OK');
});

test('CLIENT TRACKING invalidates keys that were read or match a BCAST prefix', async (t) => {
  const { redis, another } = await startTestEndpoint(t);
  await redis.say('SET a 1');
  const caching = await another();
  await caching.say('HELLO 3');
  t.is(await caching.say('CLIENT TRACKING ON'), 'OK');
  t.is(await caching.say('GET a'), '1');
  await redis.say('SET b 1');
  await redis.say('SET a 2');
  t.deepEqual(await caching.next(), ['invalidate', ['a']]);
  await redis.say('SET a 3');
  t.is(await caching.say('GET a'), '3', 'a key is invalidated only once per read');
  t.is(await caching.say('CLIENT TRACKING ON BCAST PREFIX b'), 'OK');
  await redis.say('SET bee 1');
  t.deepEqual(await caching.next(), ['invalidate', ['bee']]);
});

test('RESP2 tracking sends invalidations to the REDIRECT connection', async (t) => {
  const { redis, another } = await startTestEndpoint(t);
  const listener = await another();
  const id = Number(await listener.say('CLIENT ID'));
  t.regex(replyText(await redis.say('CLIENT TRACKING ON')), /^-ERR RESP2 tracking needs a second connection/);
  t.regex(replyText(await redis.say('CLIENT TRACKING ON REDIRECT 99')), /^-ERR The client ID/);
  await listener.say('SUBSCRIBE __redis__:invalidate');
  t.is(await redis.say(`CLIENT TRACKING ON REDIRECT ${id}`), 'OK');
  await redis.say('GET a');
  await redis.say('SET a 1');
  t.deepEqual(await listener.next(), ['message', '__redis__:invalidate', ['a']]);
});
