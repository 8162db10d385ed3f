/** Tests the atomicity of one-key transactions, WATCH, and the order of multi-key transactions. */
import { createHash } from 'node:crypto';
import test from 'ava';
import { FulcrumError } from '../../../src/core/errors.js';
import { encoded, replyText } from './raw-redis.js';
import { startTestEndpoint } from './redis-rig.js';

test('a one-key transaction is one write, and runs again after a conflict', async (t) => {
  const { redis, store, warnings } = await startTestEndpoint(t);
  await redis.say('SET n 5');
  store.interfere = () => {
    store.interfere = () => undefined;
    store.store('n', Buffer.from('6'));
  };
  store.calls.length = 0;
  const replies = await redis.transact('GET n', 'SET n 0', 'PING', 'EXPIRE n 9', 'INCRBY n x', 'INCR n', 'TTL n');
  t.deepEqual(replies, ['6', 'OK', 'PONG', 1, '-ERR value is not an integer or out of range', 1, 9]);
  t.deepEqual(store.calls, ['get n', 'compareAndSet n', 'get n', 'compareAndSet n']);
  t.deepEqual(warnings, []);
});

test('a transaction takes effect once if its request or response is lost', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  store.conditionalFaults.push('dropped', 'lost', 'dropped', 'lost');
  t.deepEqual(await redis.transact('INCR n', 'INCR n'), [1, 2]);
  await redis.say('WATCH n');
  t.deepEqual(await redis.transact('INCR n'), [3]);
  t.is(await redis.say('GET n'), '3');
});

test('a one-key transaction with oversized replies changes nothing', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  const reply = await redis.transact('SETRANGE k 1000000 x', ...Array.from({ length: 70 }, () => 'GET k'));
  t.regex(replyText(reply), /^-EXECABORT .* replies exceed/);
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

test('a WATCH that cannot guard the transaction aborts it', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  t.regex(replyText(await redis.say('WATCH a b')), /^-ERR WATCH supports only one key/);
  t.regex(replyText(await redis.transact('SET a 1')), /^-EXECABORT .* WATCH failed/);
  for (const lines of [['SET b 1'], ['SET a 1', 'DBSIZE'], ['SELECT 1', 'SET a 1']]) {
    await redis.say('WATCH a');
    t.regex(replyText(await redis.transact(...lines)), /^-EXECABORT .* only guard commands on the watched key/);
  }
  t.deepEqual(new Set(store.calls), new Set(['get a']));
});

test('a multi-key transaction takes effect in order, and is logged once', async (t) => {
  const { redis, store, warnings } = await startTestEndpoint(t);
  t.deepEqual(await redis.transact('SET a 1', 'EXPIRE a 9', 'INCR a', 'SET b 1'), ['OK', 1, 2, 'OK']);
  t.is(store.calls.indexOf('put b'), store.calls.length - 1);
  await redis.transact('MSET a 1 b 2');
  t.is(warnings.length, 1);
  t.regex(warnings[0]!, /not atomically.*--strict-transactions/);
});

test('a multi-key transaction stops when the cluster fails a command', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  store.interfere = () => {
    throw new FulcrumError({ code: 'UNAVAILABLE', message: 'no majority', definite: true, retryable: true });
  };
  t.regex(replyText(await redis.transact('INCR a', 'SET b 1')), /TRYAGAIN no majority.*TRYAGAIN .* not executed/);
  t.is(store.valueOf('b'), undefined);
});

test('strict transactions refuse several keys before any effect', async (t) => {
  const { redis, store } = await startTestEndpoint(t, { strictTransactions: true });
  for (const lines of [['SET a 1', 'SET b 1'], ['DEL a b'], ['FLUSHDB'], ['SET a 1', 'SELECT 2', 'SET a 1']])
    t.regex(replyText(await redis.transact(...lines)), /^-EXECABORT .* several keys/);
  t.deepEqual(store.calls, []);
  t.deepEqual(await redis.transact('SELECT 2', 'MSET a 1 a 2', 'MGET a a'), ['OK', 'OK', ['2', '2']]);
});

test('a script is atomic with the other commands on its key', async (t) => {
  const { redis, store } = await startTestEndpoint(t, { strictTransactions: true });
  const script = "return(redis.call('INCR',KEYS[1]))";
  const sha = createHash('sha1').update(script).digest('hex');
  await redis.say('SELECT 1');
  const lines = [`SCRIPT LOAD ${script}`, 'SET n 5', `EVALSHA ${sha} 1 n`, 'EVAL return(1) -1', `EVAL ${script} 1 n`];
  t.deepEqual(await redis.transact(...lines, 'GET n'), [sha, 'OK', 6, "-ERR Number of keys can't be negative", 7, '7']);
  t.deepEqual(store.calls, ['get $bytes:db1:n', 'compareAndSet $bytes:db1:n']);
  t.regex(replyText(await redis.transact('GET n', `EVAL ${script} 1 m`)), /^-EXECABORT .* several keys/);
  for (const line of ['WATCH n', 'INCR n']) await redis.say(line);
  t.is(await redis.transact(`EVAL ${script} 1 n`), null);
});
