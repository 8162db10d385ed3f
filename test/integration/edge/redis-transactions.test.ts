/** Transactions, multi-key commands and notifications through several Redis endpoints of a real cluster. */
import { inspect } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import { RawRedis, replyText, type DecodedReply } from '../../edge/redis/raw-redis.js';
import { sharedCluster } from '../shared-cluster.js';
import { startRedisProcess } from './redis-process.js';
import { fc } from '../../property-testing.js';
import { isStrictlySerializable, type AppendTransaction } from './append-history.js';

const ROUNDS = 20;

async function endpoint(t: ExecutionContext, ...flags: string[]): Promise<RawRedis> {
  return RawRedis.connect(t, (await startRedisProcess(t, await sharedCluster(), ...flags)).port);
}

test.serial('two endpoints hand out a one-time token once and lose no increment', async (t) => {
  const both = [await endpoint(t), await endpoint(t, '--level', 'ONE', '--max-age', '1m')] as const;
  const [first, second] = both;
  let collected = 0;
  for (let round = 0; round < ROUNDS; round += 1) {
    await first.say('SET token secret NX');
    const taken = await Promise.all(both.map((redis) => redis.transact('GET token', 'DEL token')));
    t.deepEqual(taken.map(replyText).sort(), ['["secret",1]', '[null,0]']);
    const [, reset] = await Promise.all([first.say('INCR n'), second.transact('GET n', 'SET n 0')]);
    collected += Number((reset as string[])[0]);
  }
  t.is(collected + Number(await first.say('INCRBY n 0')), ROUNDS);

  const increment = async (redis: RawRedis): Promise<void> => {
    for (let done = 0; done < ROUNDS;) {
      t.is(await redis.say('WATCH watched'), 'OK');
      const reply = await redis.transact(`SET watched ${Number(await redis.say('GET watched')) + 1}`);
      if (reply === null) continue;
      t.deepEqual(reply, ['OK']);
      done += 1;
    }
  };
  await Promise.all(both.map(increment));
  t.is(await first.say('INCRBY watched 0'), 2 * ROUNDS);

  await first.say('WATCH brief');
  for (const line of ['SETNX brief 1', 'GETDEL brief']) await second.say(line);
  t.is(await first.transact('SET brief 2'), null, 'a key that was created and deleted has changed');
});

/** Four connections, two to each of two endpoints. */
async function connections(t: ExecutionContext): Promise<RawRedis[]> {
  const cluster = await sharedCluster();
  const endpoints = await Promise.all([startRedisProcess(t, cluster), startRedisProcess(t, cluster)]);
  return Promise.all([...endpoints, ...endpoints].map(({ port }) => RawRedis.connect(t, port)));
}

/** Generates a list of steps for each connection. */
function workloads<T>(step: fc.Arbitrary<T>): fc.Arbitrary<T[][]> {
  return fc.array(fc.array(step, { minLength: 8, maxLength: 8 }), { minLength: 4, maxLength: 4 });
}

test.serial('concurrent transactions and multi-key commands are strictly serializable', async (t) => {
  const all = await connections(t);
  const step = fc.record({
    kind: fc.constantFrom('append', 'append', 'watch', 'read', 'MGET'),
    names: fc.shuffledSubarray(['a', 'b', 'c'], { minLength: 1 }),
  });
  for (const [round, steps] of (await fc.sample(workloads(step), { numRuns: 3 })).entries()) {
    const history: AppendTransaction[] = [];
    const run = async (redis: RawRedis, kind: string, keys: string[], id: string): Promise<void> => {
      const startMs = performance.now();
      const gets = keys.map((key) => `GET ${key}`);
      // With WATCH, the first key is only read, which allows write skew unless EXEC checks it.
      const written = kind === 'append' ? keys : kind === 'watch' ? keys.slice(1) : [];
      let values: DecodedReply;
      if (kind === 'watch') {
        await redis.ask('WATCH', ...keys);
        const seen = await Promise.all(gets.map((line) => redis.say(line)));
        const sets = written.map((key, at) => `SET ${key} ${(seen[at + 1] as string | null) ?? ''}${id},`);
        const reply = await redis.transact(...sets);
        if (reply === null) return;
        t.deepEqual(
          reply,
          sets.map(() => 'OK'),
        );
        values = seen;
      } else if (kind === 'MGET') values = await redis.ask('MGET', ...keys);
      else values = await redis.transact(...gets, ...written.map((key) => `APPEND ${key} ${id},`));
      t.true(Array.isArray(values), replyText(values));
      const reads = new Map(keys.map((key, at) => [key, (values as (string | null)[])[at] ?? '']));
      history.push({ id, reads, written, startMs, endMs: performance.now() });
    };
    await Promise.all(
      all.map(async (redis, at) => {
        for (const [index, { kind, names }] of steps[at]!.entries())
          await run(
            redis,
            kind,
            names.map((name) => `list:${round}:${name}`),
            `${at}.${index}`,
          );
      }),
    );
    await run(
      all[0]!,
      'MGET',
      ['a', 'b', 'c'].map((name) => `list:${round}:${name}`),
      'last',
    );
    t.true(isStrictlySerializable(history), inspect(history, { depth: 3 }));
  }
  await checkInvariantsOfCommands(t, all);
});

/** Runs commands that keep three keys equal, and a token under exactly one name. */
async function checkInvariantsOfCommands(t: ExecutionContext, all: readonly RawRedis[]): Promise<void> {
  await all[0]!.say('SET here token');
  const allowed: Record<string, RegExp> = {
    'MSET x # y # z #': /^OK$/,
    'MSETNX z # y # x #': /^[01]$/,
    'DEL x y z': /^[03]$/,
    'EXISTS x y z': /^[03]$/,
    'MGET x y z': /^\[([^,]+),\1,\1\]$/,
    'RENAME here there': /^(OK|-ERR no such key)$/,
    'RENAMENX there here': /^(1|-ERR no such key)$/,
    'EXISTS here there': /^1$/,
  };
  for (const steps of await fc.sample(workloads(fc.constantFrom(...Object.keys(allowed))), { numRuns: 3 }))
    await Promise.all(
      all.map(async (redis, at) => {
        for (const [index, line] of steps[at]!.entries())
          t.regex(replyText(await redis.say(line.replaceAll('#', `${at}.${index}`))), allowed[line]!, line);
      }),
    );
}

test.serial('the limits and levels of transactions, and the events of a real cluster', async (t) => {
  const { port } = await startRedisProcess(t, await sharedCluster());
  const [redis, listener] = [await RawRedis.connect(t, port), await RawRedis.connect(t, port)];
  const large = 'x'.repeat(600_000);
  t.regex(replyText(await redis.transact(`SET big1 ${large}`, `SET big2 ${large}`)), /^-EXECABORT .*transaction=False/);
  t.is(await redis.say('EXISTS big1 big2'), 0);
  t.is(await redis.ask('MSET', 'big1', large, 'big2', large), 'OK');
  t.true(replyText(await redis.say('MGET big1 big2')) === replyText([large, large]));
  t.is(await redis.say('DEL big1 big2'), 2);

  await redis.say('FULCRUM LEVEL ALL');
  t.is(await redis.say('MSET all1 1 all2 2'), 'OK');
  t.regex(replyText(await redis.say('FULCRUM RECEIPT')), /"level","ALL"/);
  t.is(await redis.say('WAIT 2 0'), 2);

  await listener.say('PSUBSCRIBE __keyspace@0__:event:*');
  const steps: [line: string, ...events: string[]][] = [
    ['DEL event:a event:b'],
    ['DEL event:a'],
    ['SET event:a 1 EX 100', 'set', 'expire'],
    ['SETNX event:a 2'],
    ['SET event:a 1 EX 200', 'set', 'expire'],
    ['EXPIRE event:a 300', 'expire'],
    ['PERSIST event:a', 'persist'],
    ['DEL event:a event:b', 'del'],
    ['SET event:a 1 PX 200', 'set', 'expire', 'expired'],
    ['DEL event:a'],
    ['MSET event:a 1 other 1', 'set'],
  ];
  for (const [line, ...events] of steps) {
    await redis.say(line);
    for (const event of events)
      t.deepEqual(((await listener.next()) as string[]).slice(2), ['__keyspace@0__:event:a', event], line);
  }
});

test.serial('a flush leaves a held lock, and the keys of other databases', async (t) => {
  const redis = await endpoint(t);
  await using client = await (await sharedCluster()).connect();
  await using lease = await client.lock('job', { ttlMs: 60_000 });
  for (const line of ['SET a 1', 'SELECT 1', 'SET a 1', 'SELECT 0', 'FLUSHDB']) t.is(await redis.say(line), 'OK');
  t.deepEqual(await redis.say('KEYS *'), [lease.key]);
  await redis.say('SELECT 1');
  t.is(await redis.say('GET a'), '1');
  t.is(await redis.say('FLUSHALL'), 'OK');
  t.is(await redis.say('GET a'), null);
  t.true((await client.get('job')).found);
});
