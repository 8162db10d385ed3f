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
  await redis.say('DEL missing');
  await redis.say('DEL a');
  t.deepEqual(await listener.next(), ['message', '__keyspace@0__:a', 'del']);
  t.deepEqual(await listener.next(), ['message', '__keyevent@0__:del', 'a']);
  t.deepEqual(await listener.say('PING'), ['pong', '']);
  t.deepEqual(await listener.say('UNSUBSCRIBE'), ['unsubscribe', '__keyspace@0__:a', 2]);
  t.deepEqual(await listener.next(), ['unsubscribe', '__keyevent@0__:del', 1]);
  t.deepEqual(await listener.say('PUNSUBSCRIBE'), ['punsubscribe', '__keyspace@0__:b*', 0]);
  await redis.say('SET a 2');
  t.is(await listener.say('PING'), 'PONG');
});

test('a channel, pattern or configuration that cannot fire is refused', async (t) => {
  const { redis } = await startTestEndpoint(t);
  const channels = [
    'news',
    '__keyevent@0__:incrby',
    '__keyevent@16__:del',
    '__keyspace@00__:a',
    '__redis__:invalidate2',
  ];
  for (const name of channels) t.regex(replyText(await redis.ask('SUBSCRIBE', name)), /^-ERR Cannot subscribe/, name);
  for (const name of [...channels, 'news.*', '__keyevent@*__:evicted', '__keyevent@?__:h*'])
    t.regex(replyText(await redis.ask('PSUBSCRIBE', name)), /^-ERR Cannot subscribe/, name);
  for (const name of ['*', '__key*__:*', '__keyevent@*:expired', '__keyspace@1[0-2]__:user:*'])
    t.regex(replyText(await redis.ask('PSUBSCRIBE', name)), /psubscribe/, name);
  for (const flags of ['K', 'x', 'Eh', 'Ee', 'KEAm', 'KEAn', 'Ex?'])
    t.regex(replyText(await redis.say(`CONFIG SET notify-keyspace-events ${flags}`)), /^-ERR /, flags);
  t.deepEqual(await redis.say('CONFIG GET notify*'), ['notify-keyspace-events', 'AKE']);
});

test('notify-keyspace-events selects the channels and the classes of events', async (t) => {
  const { redis, another } = await startTestEndpoint(t);
  const listener = await another();
  await listener.say('PSUBSCRIBE *');
  for (const flags of ['', 'Eg', 'K$']) {
    t.is(await redis.ask('CONFIG', 'SET', 'notify-keyspace-events', flags), 'OK');
    for (const line of ['SET a 1', 'DEL a']) await redis.say(line);
  }
  t.deepEqual(await listener.next(), ['pmessage', '*', '__keyevent@0__:del', 'a']);
  t.deepEqual(await listener.next(), ['pmessage', '*', '__keyspace@0__:a', 'set']);
  t.deepEqual(await listener.say('PING'), ['pong', '']);
  t.deepEqual(await redis.say('CONFIG GET notify*'), ['notify-keyspace-events', '$K']);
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
