/** Tests that transactions, WATCH and multi-key commands are atomic or refused. */
import { createHash } from 'node:crypto';
import test from 'ava';
import { invalidArgument, permanentRefusal } from '../../../src/core/errors.js';
import { LEVELS } from '../../../src/core/level.js';
import { POLICIES } from '../../../src/core/policy.js';
import { fc } from '../../property-testing.js';
import { until } from '../../until.js';
import { encoded, replyText } from './raw-redis.js';
import { startTestEndpoint } from './redis-rig.js';

test('a one-key transaction is one write, and runs again after a conflict', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  await redis.say('SET n 5');
  store.interfere = () => {
    store.interfere = () => undefined;
    store.store('n', Buffer.from('6'));
  };
  store.calls.length = 0;
  const replies = await redis.transact('GET n', 'SET n 0', 'PING', 'EXPIRE n 9', 'INCRBY n x', 'INCR n', 'TTL n');
  t.deepEqual(replies, ['6', 'OK', 'PONG', 1, '-ERR value is not an integer or out of range', 1, 9]);
  t.deepEqual(store.calls, ['get n', 'compareAndSet n', 'get n', 'compareAndSet n']);
});

test('a transaction takes effect once if its request or response is lost', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  store.conditionalFaults.push('dropped', 'lost', 'dropped', 'lost');
  t.deepEqual(await redis.transact('INCR n', 'INCR n'), [1, 2]);
  await redis.say('WATCH n');
  t.deepEqual(await redis.transact('INCR n'), [3]);
  store.conditionalFaults.push('dropped', 'lost');
  t.deepEqual(await redis.transact('INCR n', 'INCR m'), [4, 1]);
  t.deepEqual(await redis.say('MGET n m'), ['4', '1']);
});

test('a one-key transaction with oversized replies changes nothing', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  const reply = await redis.transact('SETRANGE k 1000000 x', ...Array.from({ length: 70 }, () => 'GET k'));
  t.regex(replyText(reply), /^-EXECABORT .* replies of the transaction exceed/);
  t.is(store.valueOf('k'), undefined);
});

test('EXEC does nothing after any change to the watched key', async (t) => {
  const { redis, another, clock } = await startTestEndpoint(t);
  const other = await another();
  for (const changes of [['SET k 1', 'DEL k'], ['SET k 1'], ['SET k 1'], ['EXPIRE k 5']]) {
    t.is(await redis.say('WATCH k k'), 'OK');
    for (const line of changes) await other.say(line);
    t.is(await redis.say('WATCH k'), 'OK');
    t.is(await redis.transact('SET k mine', 'SELECT 1'), null);
    t.regex(replyText(await redis.say('CLIENT INFO')), / db=0 /);
  }
  await redis.say('WATCH k');
  clock.pass(5_000);
  t.is(await redis.transact(), null);
  await redis.say('WATCH k');
  t.deepEqual(await redis.transact('SET k mine'), ['OK']);
});

test('a write between the check and the commit aborts EXEC with a null array', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  for (const line of ['WATCH k', 'MULTI', 'SET k mine']) await redis.say(line);
  store.interfere = () => void store.store('k', 'theirs');
  const received = new Promise<Buffer>((resolve) => redis.socket.once('data', resolve));
  redis.socket.write(encoded(['EXEC']));
  t.is(String(await received), '*-1\r\n');
  t.is(store.valueOf('k'), 'theirs');
});

test('UNWATCH, DISCARD, EXEC and RESET end a WATCH', async (t) => {
  const { redis } = await startTestEndpoint(t);
  for (const lines of [['UNWATCH'], ['MULTI', 'DISCARD'], ['MULTI', 'EXEC'], ['RESET']]) {
    for (const line of ['WATCH k', ...lines, 'SET k 1']) await redis.say(line);
    t.deepEqual(await redis.transact('INCR k'), [2]);
  }
});

test('reads during a WATCH use a quorum', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  const { get } = store;
  const levels: unknown[] = [];
  store.get = (key, options) => {
    levels.push(options?.level);
    return get(key);
  };
  for (const line of ['FULCRUM LEVEL ONE', 'WATCH k', 'GET k', 'UNWATCH', 'GET k']) await redis.say(line);
  t.deepEqual(levels, ['QUORUM', 'QUORUM', 'ONE']);
});

test('EXEC does nothing after a change to any of several watched keys', async (t) => {
  const { redis, another, store } = await startTestEndpoint(t);
  const other = await another();
  for (const lines of [['SET c 1'], ['GET c'], []])
    for (const changes of [['SET a 1', 'DEL a'], ['SET b 1'], ['SET b 1'], ['DEL b']]) {
      for (const line of ['WATCH a', 'WATCH b a']) t.is(await redis.say(line), 'OK');
      for (const line of changes) await other.say(line);
      t.is(await redis.transact(...lines), null);
    }
  await redis.say('WATCH a b');
  store.interfere = () => {
    store.interfere = () => undefined;
    store.store('b', 'theirs');
  };
  t.is(await redis.transact('SET c 1'), null);
  t.is(store.valueOf('c'), undefined);
  await redis.say('WATCH a b');
  t.deepEqual(await redis.transact('SET c 1', 'GET b'), ['OK', 'theirs']);
});

test('a transaction on several keys is one commit, and reads only the keys whose values matter', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  const lines = ['SET a 1', 'EXPIRE a 9', 'MSET b 1 c 2', 'SET d 1 EX 5', 'SET e 1 EX 0', 'GET f', 'TTL a'];
  const invalidTime = "-ERR invalid expire time in 'set' command";
  t.deepEqual(await redis.transact(...lines), ['OK', 1, 'OK', 'OK', invalidTime, null, 9]);
  t.deepEqual(await redis.transact('GET a', 'TTL d'), ['1', 5]);
  t.deepEqual(store.calls, ['get f', 'commit a b c d', 'snapshot a d']);
});

test('EXEC does not read a watched key again that it only overwrites', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  for (const line of ['SET k 1', 'WATCH k']) await redis.say(line);
  store.calls.length = 0;
  t.deepEqual(await redis.transact('SET k 2', 'INCR k'), ['OK', 3]);
  t.deepEqual(store.calls, ['compareAndSet k']);
});

test('a transaction has the replies and the effect of its commands sent one by one', async (t) => {
  const [together, apart] = [await startTestEndpoint(t), await startTestEndpoint(t)];
  const overwriting = ['SET K 1', 'SET K 2 EX 9', 'SET K 3 PXAT 1', 'MSET K 4 b 5'];
  const failing = ['SET K 1 EX 0', 'SET K 1 WRONG', 'MSET K 4 b'];
  const reading = ['GET K', 'INCR K', 'APPEND K 7', 'EXPIRE K 5', 'DEL K', 'SET K 6 KEEPTTL', 'MGET K a', 'RENAME K c'];
  const line = fc
    .tuple(fc.constantFrom(...overwriting, ...failing, ...reading), fc.constantFrom('a', 'a', 'a', 'b', 'c'))
    .map(([form, key]) => form.replace(' K', ` ${key}`));
  const state = ['MGET a b c', 'TTL a', 'TTL b', 'TTL c'];
  const cases = fc.tuple(
    fc.constantFrom('PING', 'WATCH a', 'WATCH a b'),
    fc.array(line, { minLength: 1, maxLength: 4 }),
  );
  for (const [watch, lines] of await fc.sample(cases, { numRuns: 200 })) {
    await together.redis.say(watch);
    const expected = [];
    for (const one of [...lines, ...state]) expected.push(await apart.redis.say(one));
    const replies = (await together.redis.transact(...lines)) as unknown[];
    const after = await Promise.all(state.map((one) => together.redis.say(one)));
    t.deepEqual([...replies, ...after], expected, [watch, ...lines].join('; '));
  }
});

const REFUSED = /^-EXECABORT .* Nothing was done.* pipeline\(transaction=False\)/;
const manyKeys = (count: number): string[] => Array.from({ length: count }, (_, at) => `k${at}`);

test('a transaction that cannot be atomic changes nothing, and names the plain pipeline', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  const scripts = [
    'EVAL return(1) 2 a b',
    "EVAL return(redis.pcall('GET','b')) 1 a",
    "EVAL return(redis.call('GET','b')) 0",
  ];
  const lines = ['SCAN 0', 'KEYS *', 'DBSIZE', 'FLUSHDB', 'FLUSHALL', 'SETRANGE a 2000000 x', 'SETRANGE b 2000000 x'];
  for (const line of [...lines, ...scripts, `DEL ${manyKeys(100).join(' ')}`]) {
    t.regex(replyText(await redis.transact('SET a 1', 'SET a 2', line, 'SELECT 3')), REFUSED, line);
    t.regex(replyText(await redis.say('CLIENT INFO')), / db=0 /);
  }
  t.regex(replyText(await redis.ask('WATCH', ...manyKeys(101))), /^-ERR WATCH supports at most 100 keys/);
  t.regex(replyText(await redis.transact('SET a 1')), /^-EXECABORT .* WATCH failed/);
  t.is(await redis.say('DBSIZE'), 0);
  t.is(store.valueOf('a'), undefined);
});

test('without transactions, EXEC works on one key, and multi-key commands go key by key in order', async (t) => {
  for (const refusal of [invalidArgument('no transactions'), permanentRefusal('UNAVAILABLE', 'not enabled')]) {
    const { redis, store } = await startTestEndpoint(t);
    store.transactionRefusal = refusal;
    t.regex(replyText(await redis.transact('SET a 1', 'SET b 1')), REFUSED);
    for (const line of ['MSETNX a 1 b 1', 'RENAME a b']) t.regex(replyText(await redis.say(line)), /^-/);
    await redis.say('WATCH a');
    t.deepEqual(await redis.transact('INCR a', 'EXPIRE a 9'), [1, 1]);
    const lines = ['MSET a 2 b 2', 'GET b', 'MGET a b', 'SET a 3', 'DEL b c', 'EXISTS a b', 'GET a'];
    t.deepEqual(await Promise.all(lines.map((line) => redis.say(line))), ['OK', '2', ['2', '2'], 'OK', 1, 1, '3']);
  }
});

test('multi-key commands are transactions at QUORUM and ALL under PC/EC, up to the limit', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  for (const policy of POLICIES)
    for (const level of [...LEVELS, 'DEFAULT'])
      for (const count of [1, 2, 100, 101])
        for (const name of ['MSET', 'MGET', 'EXISTS', 'TOUCH', 'DEL', 'UNLINK']) {
          store.cluster.policy = policy;
          await redis.say(`FULCRUM LEVEL ${level}`);
          store.calls.length = 0;
          await redis.ask(name, ...manyKeys(count).flatMap((key) => (name === 'MSET' ? [key, 1] : [key])));
          const isAtomic = policy === 'PC/EC' && level !== 'ONE' && count > 1 && count <= 100;
          const transactions = store.calls.filter((call) => /^(commit|snapshot)/.test(call));
          t.is(transactions.length, Number(isAtomic), `${name} of ${count} keys at ${level} under ${policy}`);
        }
});

test('MSETNX is atomic at every level or refused, and an invalid MSET writes nothing', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  t.regex(replyText(await redis.ask('MSET', 'a', 1, '', 2)), /^-ERR a key must not be empty/);
  t.regex(replyText(await redis.ask('MSET', 'a', 1, 'b', Buffer.alloc(2 ** 20 + 1))), /^-ERR a value is at most/);
  t.regex(replyText(await redis.ask('MSETNX', ...manyKeys(202))), /^-ERR MSETNX is atomic, and takes at most 100/);
  await redis.say('FULCRUM LEVEL ONE');
  t.is(await redis.say('MSETNX a 1 b 1'), 1);
  t.deepEqual(store.calls, ['get a', 'get b', 'commit a b']);
});

test('snapshots of a key run concurrently, unless they come from one connection', async (t) => {
  const { redis, another, store } = await startTestEndpoint(t);
  const { snapshot } = store;
  const [started, gate] = [[] as string[], Promise.withResolvers<undefined>()];
  const delayed = async (keys: readonly string[]): Promise<unknown> => {
    started.push(keys[1]!);
    await gate.promise;
    return snapshot(keys);
  };
  Object.assign(store, { snapshot: delayed });
  const replies = [redis.say('MGET hot a')];
  await until(() => started.length === 1);
  replies.push((await another()).say('MGET hot b'));
  await until(() => started.length === 2);
  replies.push(redis.say('MGET hot c'), redis.say('MGET cold d'));
  await until(() => started.includes('d'));
  t.deepEqual(started, ['a', 'b', 'd']);
  gate.resolve(undefined);
  await Promise.all(replies);
});

test('a script is atomic with the other commands on its key', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  const script = "return(redis.call('INCR',KEYS[1]))";
  const sha = createHash('sha1').update(script).digest('hex');
  await redis.say('SELECT 1');
  const lines = [`SCRIPT LOAD ${script}`, 'SET n 5', `EVALSHA ${sha} 1 n`, 'EVAL return(1) -1', `EVAL ${script} 1 n`];
  t.deepEqual(await redis.transact(...lines, 'GET n'), [sha, 'OK', 6, "-ERR Number of keys can't be negative", 7, '7']);
  t.deepEqual(store.calls, ['get $bytes:db1:n', 'compareAndSet $bytes:db1:n']);
  t.deepEqual(await redis.transact('GET n', `EVAL ${script} 1 m`), ['7', 1]);
  for (const line of ['WATCH n', 'INCR n']) await redis.say(line);
  t.is(await redis.transact(`EVAL ${script} 1 n`), null);
});
