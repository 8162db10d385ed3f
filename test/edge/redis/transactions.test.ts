/** Tests MULTI, EXEC and DISCARD. */
import test from 'ava';
import { StatusReply, type ErrorReply } from '../../../src/edge/redis/resp/reply.js';
import { Transaction, type QueuedCommand } from '../../../src/edge/redis/transaction.js';
import { encoded, replyText, type DecodedReply } from './raw-redis.js';
import { startTestEndpoint } from './redis-rig.js';

test('EXEC runs the queued commands and returns one reply for each', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  t.is(await redis.say('MULTI'), 'OK');
  for (const line of ['SET a 1 EX 100', 'INCR a', 'GET a', 'SETRANGE a -1 x', 'DEL a none', 'PING'])
    t.is(await redis.say(line), 'QUEUED');
  t.deepEqual(store.calls, []);
  t.deepEqual(await redis.say('EXEC'), ['OK', 2, '2', '-ERR offset is out of range', 1, 'PONG']);
  t.is(await redis.say('WAIT 1 0'), 1);
  t.deepEqual(await redis.say('EXEC'), '-ERR EXEC without MULTI');
  await redis.say('MULTI');
  t.deepEqual(await redis.say('EXEC'), []);
});

test('a transaction can be pipelined between other commands', async (t) => {
  const { redis } = await startTestEndpoint(t);
  const sets = Array.from({ length: 300 }, (_, index) => `SET k${index % 100} ${index}`);
  const lines = ['SET k0 before', 'MULTI', ...sets, 'GET k99', 'EXEC', 'GET k0'];
  redis.socket.write(Buffer.concat(lines.map((line) => encoded(line.split(' ')))));
  const replies: DecodedReply[] = [];
  for (const _ of lines) replies.push(await redis.next());
  t.deepEqual(replies.slice(-2), [[...sets.map(() => 'OK'), '299'], '200']);
});

test('nothing is executed after a queuing error, DISCARD or RESET', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  for (const refused of ['HSET h a 1', 'WATCH k', 'GET', 'SUBSCRIBE a', 'AUTH a b', 'CLIENT REPLY OFF']) {
    await redis.say('MULTI');
    t.is(await redis.say('SET k v'), 'QUEUED');
    t.regex(replyText(await redis.say(refused)), /^-ERR /);
    t.is(await redis.say('SET k v'), 'QUEUED');
    t.regex(replyText(await redis.say('EXEC')), /^-EXECABORT /);
  }
  for (const end of ['DISCARD', 'RESET']) {
    await redis.say('MULTI');
    t.regex(replyText(await redis.say('MULTI')), /^-ERR MULTI calls can not be nested/);
    await redis.say('SET k v');
    await redis.say(end);
    t.regex(replyText(await redis.say(end === 'RESET' ? 'EXEC' : 'DISCARD')), /^-ERR \w+ without MULTI/);
  }
  t.deepEqual(store.calls, []);
});

test('the MULTI queue is limited to 64 MiB', (t) => {
  const transaction = new Transaction(0);
  const command = { bytes: 1024 * 1024 } as QueuedCommand;
  for (let i = 0; i < 63; i += 1) t.deepEqual(transaction.enqueue(command), new StatusReply('QUEUED'));
  t.regex(
    (transaction.enqueue(command) as ErrorReply).message,
    /^ERR The commands between MULTI and EXEC exceed 64 MiB/,
  );
  t.true(transaction.isAborted);
  t.deepEqual(transaction.commands, []);
});
