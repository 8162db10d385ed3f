/** MULTI, EXEC and WATCH through several Redis endpoints of a real cluster. */
import { connect } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { clusterWithRedisPort } from '../../../bench/measures/redis-endpoints.js';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { RawRedis, replyText } from '../../edge/redis/raw-redis.js';
import { sharedCluster } from '../shared-cluster.js';
import { startRedisProcess } from './redis-process.js';
import { until } from '../../until.js';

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

test.serial("`fulcrum redis` and a node's Redis port can refuse multi-key transactions", async (t) => {
  const [port = 0] = await randomFreePorts(1);
  const cluster = await clusterWithRedisPort(port, { redisStrictTransactions: true });
  t.teardown(() => cluster.stop());
  const isOpen = (): Promise<boolean> =>
    new Promise((resolve) => {
      const socket = connect(port, '127.0.0.1', () => resolve(socket.destroy().destroyed));
      socket.on('error', () => resolve(false));
    });
  await until(isOpen);
  for (const redis of [await RawRedis.connect(t, port), await endpoint(t, '--strict-transactions')]) {
    t.regex(replyText(await redis.transact('SET a 1', 'SET b 1')), /^-EXECABORT .* several keys/);
    t.deepEqual(await redis.transact('INCR a', 'EXPIRE a 100'), [1, 1]);
  }
});
