/** Transcripts of Redis commands and their expected replies. */
import test, { type ExecutionContext } from 'ava';
import { UNSUPPORTED_GROUPS } from '../../../src/edge/redis/commands/unsupported.js';
import { REDIS_COMMANDS } from '../../../src/edge/redis/commands/command-table.js';
import { replyText, type DecodedReply } from './raw-redis.js';
import { startTestEndpoint, type TestEndpoint } from './redis-rig.js';

type Line = readonly [said: string, reply: DecodedReply | RegExp];

async function talk(t: ExecutionContext, lines: readonly Line[], endpoint?: TestEndpoint): Promise<TestEndpoint> {
  const { redis } = endpoint ?? (await startTestEndpoint(t));
  for (const [said, expected] of lines) {
    const reply = await redis.say(said);
    if (expected instanceof RegExp) t.regex(replyText(reply), expected, said);
    else t.deepEqual(reply, expected, said);
  }
  return endpoint ?? startTestEndpoint(t);
}

test('SET and its variants support conditions, GET and expiry options', (t) =>
  talk(t, [
    ['GET k', null],
    ['SET k 1', 'OK'],
    ['SET k 2 NX', null],
    ['SET k 2 NX GET', '1'],
    ['GET k', '1'],
    ['SET k 2 XX', 'OK'],
    ['SET none 2 XX', null],
    ['SET none 2 XX GET', null],
    ['SET k 3 GET', '2'],
    ['SET k 4 IFEQ 2', null],
    ['SET k 4 IFEQ 3 EX 100', 'OK'],
    ['TTL k', 100],
    ['SET k 5 KEEPTTL', 'OK'],
    ['TTL k', 100],
    ['SET k 6', 'OK'],
    ['TTL k', -1],
    ['SET k 7 EX 9223372036854775807', /^-ERR invalid expire time in 'set'/],
    ['SET k 7 EX 0', /^-ERR invalid expire time in 'set'/],
    ['SET k 7 EX x', /^-ERR value is not an integer/],
    ['SET k 7 EX 1 PX 1', '-ERR syntax error'],
    ['SET k 7 NX XX', '-ERR syntax error'],
    ['SET k 7 EX', '-ERR syntax error'],
    ['SET k 7 EXAT 1', 'OK'],
    ['GET k', null],
    ['GETSET k 8', null],
    ['GETSET k 9', '8'],
    ['SETNX k 1', 0],
    ['SETNX l 1', 1],
    ['SETEX k 50 v', 'OK'],
    ['PSETEX l 50000 v', 'OK'],
    ['TTL k', 50],
    ['TTL l', 50],
    ['SETEX k -1 v', /^-ERR invalid expire time in 'setex'/],
  ]).then(() => undefined));

test('substring, GETDEL, GETEX and DELIFEQ commands read and modify values', (t) =>
  talk(t, [
    ['APPEND a Hello', 5],
    ['APPEND a World', 10],
    ['STRLEN a', 10],
    ['GETRANGE a 0 4', 'Hello'],
    ['GETRANGE a -5 -1', 'World'],
    ['GETRANGE a 0 -1', 'HelloWorld'],
    ['GETRANGE a 5 100', 'World'],
    ['GETRANGE a 5 4', ''],
    ['GETRANGE a -100 -50', 'H'],
    ['GETRANGE a -50 -100', ''],
    ['GETRANGE none 0 -1', ''],
    ['SETRANGE a 5 There', 10],
    ['GET a', 'HelloThere'],
    ['SETRANGE b 2 x', 3],
    ['GET b', '\u0000\u0000x'],
    ['SETRANGE b -1 x', '-ERR offset is out of range'],
    ['SETRANGE b 2000000 x', /^-ERR a value is at most 1048576 bytes/],
    ['GETDEL a', 'HelloThere'],
    ['GETDEL a', null],
    ['GETEX b EX 10', '\u0000\u0000x'],
    ['TTL b', 10],
    ['GETEX b PERSIST', '\u0000\u0000x'],
    ['TTL b', -1],
    ['GETEX b EX', '-ERR syntax error'],
    ['DELIFEQ b x', 0],
    ['SET b x', 'OK'],
    ['DELIFEQ b x', 1],
    ['EXISTS b', 0],
  ]).then(() => undefined));

test('counters detect 64-bit overflow, and INCRBYFLOAT avoids binary rounding errors', (t) =>
  talk(t, [
    ['INCR n', 1],
    ['INCRBY n 41', 42],
    ['DECR n', 41],
    ['DECRBY n 50', -9],
    ['INCRBYFLOAT n 0.1', '-8.9'],
    ['INCR n', '-ERR value is not an integer or out of range'],
    ['SET n 9223372036854775807', 'OK'],
    ['INCR n', '-ERR increment or decrement would overflow'],
    ['INCRBY n x', '-ERR value is not an integer or out of range'],
    ['INCRBYFLOAT n x', '-ERR value is not a valid float'],
    ['SET f 10.50', 'OK'],
    ['INCRBYFLOAT f 0.1', '10.6'],
    ['INCRBYFLOAT f -5', '5.6'],
  ]).then(() => undefined));

test('EXPIRE and its variants honour NX, XX, GT and LT', (t) =>
  talk(t, [
    ['EXPIRE k 10', 0],
    ['TTL k', -2],
    ['SET k v', 'OK'],
    ['EXPIRE k 10 XX', 0],
    ['EXPIRE k 10 GT', 0],
    ['EXPIRE k 100 NX', 1],
    ['EXPIRE k 50 NX', 0],
    ['EXPIRE k 50 GT', 0],
    ['EXPIRE k 200 GT', 1],
    ['TTL k', 200],
    ['PEXPIRE k 50000 LT', 1],
    ['TTL k', 50],
    ['EXPIRE k 50 GT LT', /^-ERR GT and LT/],
    ['EXPIRE k 50 NX XX', /^-ERR NX and XX/],
    ['EXPIRE k 50 YY', '-ERR Unsupported option YY'],
    ['EXPIREAT k 4000000000', 1],
    ['EXPIRETIME k', 4_000_000_000],
    ['PEXPIRETIME k', /^4000000000\d{3}$/],
    ['INCR k', '-ERR value is not an integer or out of range'],
    ['EXPIRETIME k', 4_000_000_000],
    ['PERSIST k', 1],
    ['PERSIST k', 0],
    ['TTL k', -1],
    ['EXPIREAT k 1', 1],
    ['EXISTS k', 0],
  ]).then(() => undefined));

test('multi-key commands handle missing and repeated keys', (t) =>
  talk(t, [
    ['MSET a 1 b 2 c 3', 'OK'],
    ['MSET a 1 b', "-ERR wrong number of arguments for 'mset' command"],
    ['MGET a none c', ['1', null, '3']],
    ['EXISTS a a none', 2],
    ['TYPE a', 'string'],
    ['TYPE none', 'none'],
    ['DEL a a none', 1],
    ['UNLINK b c', 2],
    ['DBSIZE', 0],
  ]).then(() => undefined));

test('SCAN returns each matching key once and rejects unknown cursors', async (t) => {
  const endpoint = await startTestEndpoint(t);
  const { store, redis } = endpoint;
  const names = Array.from({ length: 95 }, (_, index) => `${index % 2 === 0 ? 'user' : 'item'}:${index}`);
  for (const name of names) store.store(name, 'v');
  await redis.ask('SET', Buffer.from('user:ÿ', 'latin1'), 'v');
  const walk = async (...options: readonly (string | number)[]): Promise<string[]> => {
    const found: string[] = [];
    let cursor = '0';
    do {
      const [next, keys] = (await redis.ask('SCAN', cursor, ...options)) as [string, string[]];
      found.push(...keys);
      cursor = next;
      t.true(Number(cursor) < Number.MAX_SAFE_INTEGER);
    } while (cursor !== '0');
    return found.sort();
  };
  const all = [...names, 'user:ÿ'].sort();
  t.deepEqual(await walk(), all);
  t.deepEqual(await walk('COUNT', 7), all);
  t.deepEqual(await walk('TYPE', 'hash'), []);
  const users = all.filter((name) => name.startsWith('user:'));
  t.deepEqual(await walk('MATCH', 'user:*', 'COUNT', 5), users);
  t.deepEqual(
    await walk('MATCH', '*:1?'),
    all.filter((name) => /:1.$/.test(name)),
  );
  t.deepEqual(((await redis.say('KEYS user:*')) as string[]).sort(), users);
  await talk(
    t,
    [
      ['SCAN 12345', /^-ERR Unknown cursor 12345.*SCAN 0/],
      ['SCAN 0 COUNT 0', '-ERR syntax error'],
      ['DBSIZE', 96],
    ],
    endpoint,
  );
});

// Serial, because creating 100,000 keys would delay concurrent tests.
test.serial('FLUSHDB removes all keys, or none if there are more than 100,000', async (t) => {
  await talk(t, [
    ['MSET a 1 b 2', 'OK'],
    ['FLUSHDB NOW', '-ERR syntax error'],
    ['FLUSHDB', 'OK'],
    ['DBSIZE', 0],
    ['SET a 1', 'OK'],
    ['FLUSHALL ASYNC', 'OK'],
    ['DBSIZE', 0],
  ]);
  const full = await startTestEndpoint(t);
  for (let i = 0; i <= 100_000; i += 1) full.store.store(`k${i}`, 'v');
  await talk(t, [['FLUSHDB', /^-ERR There are more than 100000 keys, and none was removed/]], full);
  t.is(full.store.calls.length, 1);
});

test('SDK values are readable as text or JSON and keep their type when modified', async (t) => {
  const endpoint = await startTestEndpoint(t);
  const { store } = endpoint;
  store.store('text', 'grüße');
  store.store('number', 41);
  store.store('object', { name: 'ada', at: new Date(0) });
  await talk(
    t,
    [
      ['GET text', Buffer.from('grüße').toString('latin1')],
      ['INCR number', 42],
      ['GET object', '{"name":"ada","at":{"$date":"1970-01-01T00:00:00.000Z"}}'],
      ['APPEND object x', /^-WRONGTYPE .*replace it with SET/],
      ['EXPIRE object 100', 1],
      ['APPEND text !', 8],
    ],
    endpoint,
  );
  t.is(store.valueOf('number'), 42);
  t.is(store.valueOf('text'), 'grüße!');
  t.deepEqual(store.valueOf('object'), { name: 'ada', at: new Date(0) });
  await endpoint.redis.say('SET bytes b');
  t.deepEqual(store.valueOf('bytes'), Buffer.from('b'));
});

test('unsupported and unknown commands return descriptive errors', async (t) => {
  const { redis } = await startTestEndpoint(t);
  const absent = UNSUPPORTED_GROUPS.flatMap(({ names }) => names.split(' '));
  t.is(new Set(absent).size, absent.length);
  for (const name of absent) {
    t.false(REDIS_COMMANDS.has(name), name);
    t.regex(replyText(await redis.ask(name, 'k')), new RegExp(`^-ERR ${name} is not supported: Fulcrum has no .+\\.`));
  }
  t.regex(replyText(await redis.say('GETT k')), /^-ERR unknown command 'GETT'/);
});

test('connection commands manage the name, protocol, level and last receipt', async (t) => {
  const endpoint = await startTestEndpoint(t);
  await talk(
    t,
    [
      ['FULCRUM RECEIPT', null],
      ['WAIT 1 100', 0],
      ['FULCRUM LEVEL', 'DEFAULT'],
      ['FULCRUM LEVEL one', 'OK'],
      ['FULCRUM LEVEL', 'ONE'],
      ['FULCRUM LEVEL TWO', /^-ERR TWO is not a level: ONE, QUORUM, ALL or DEFAULT/],
      ['SET k v', 'OK'],
      ['WAIT 1 100', 1],
      ['SELECT 0', 'OK'],
      ['SELECT 16', /^-ERR DB index is out of range/],
      ['CLIENT SETNAME me', 'OK'],
      ['CLIENT GETNAME', 'me'],
      ['CLIENT SETINFO LIB-NAME test', 'OK'],
      ['CLIENT INFO', /^id=\d+ addr=\S+ name=me .*resp=2 lib-name=test/],
      ['CONFIG GET save appendonly', ['appendonly', 'yes', 'save', '']],
      ['ECHO hi', 'hi'],
      ['PING hi', 'hi'],
      ['COMMAND COUNT', REDIS_COMMANDS.size],
      ['INFO server', /redis_version:7/],
      ['HELLO 4', /^-NOPROTO/],
      ['GET', "-ERR wrong number of arguments for 'get' command"],
    ],
    endpoint,
  );
  const { redis } = endpoint;
  t.true((await redis.say('HELLO 3')) instanceof Map);
  await redis.say('GET k');
  const receipt = (await redis.say('FULCRUM RECEIPT')) as Map<string, DecodedReply>;
  t.like(Object.fromEntries(receipt), { operation: 'get', guarantee: 'linearizable', acks: 2 });
  await redis.say('RESET');
  t.is(await redis.say('FULCRUM LEVEL'), 'DEFAULT');
  t.is(await redis.say('QUIT'), 'OK');
  await redis.ended;
});

test('commands require authentication if the cluster has users', async (t) => {
  const endpoint = await startTestEndpoint(t, { hasUsers: true });
  await talk(
    t,
    [
      ['GET k', /^-NOAUTH .*user add/],
      ['HELLO 3', /^-NOAUTH/],
      ['AUTH ada wrong', /^-WRONGPASS/],
      ['AUTH ada lovelace', 'OK'],
      ['SET k v', 'OK'],
      ['CLIENT INFO', /user=ada/],
      ['RESET', 'RESET'],
      ['GET k', /^-NOAUTH/],
      ['AUTH ada:lovelace', 'OK'],
      ['GET k', 'v'],
    ],
    endpoint,
  );
  const other = await endpoint.another();
  t.true((await other.say('HELLO 3 AUTH default ada:lovelace SETNAME x')) instanceof Map);
  t.is(await other.say('GET k'), 'v');
  const stranger = await endpoint.another();
  t.regex(
    replyText(await stranger.ask('SET', 'k', new Uint8Array(20_000))),
    /^-ERR Protocol error: invalid bulk length/,
  );
  await stranger.ended;
});

test('a value expires at the exact millisecond of its TTL', async (t) => {
  const { redis, clock } = await startTestEndpoint(t);
  await redis.say('SET k v PX 60');
  t.is(await redis.say('PTTL k'), 60);
  clock.pass(59);
  t.is(await redis.say('PTTL k'), 1);
  t.is(await redis.say('GET k'), 'v');
  clock.pass(1);
  t.is(await redis.say('GET k'), null);
  t.is(await redis.say('PTTL k'), -2);
});
