/** Sends the same seeded random commands to the Redis endpoint and to a real redis-server, and compares the replies. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { RawRedis, type DecodedReply } from '../../edge/redis/raw-redis.js';
import { startTestEndpoint } from '../../edge/redis/redis-rig.js';
import { sharedCluster } from '../shared-cluster.js';
import { fc, SEED } from '../../property-testing.js';
import { randomSteps, type Words } from './redis-random-commands.js';
import { startRedisProcess } from './redis-process.js';
import { until } from '../../until.js';

/** Redis 7 added the EXPIRE conditions and SET with both NX and GET. */
const HAS_REDIS_7 = Number(/v=(\d+)/.exec(String(spawnSync('redis-server', ['--version']).stdout))?.[1]) >= 7;
const withRedis = HAS_REDIS_7 ? test.serial : test.serial.skip;

async function startRealRedis(t: ExecutionContext): Promise<number> {
  const [port] = await randomFreePorts(1);
  const server = spawn('redis-server', ['--bind', '127.0.0.1', '--port', String(port), '--save', '']);
  const exited = once(server, 'exit');
  t.teardown(async () => {
    server.kill('SIGKILL');
    await exited;
  });
  let output = '';
  server.stdout.on('data', (chunk: Buffer) => (output += String(chunk)));
  await until(() => {
    if (server.exitCode !== null) throw new Error(`redis-server did not start: ${output}`);
    return output.includes('Ready to accept');
  }, 'redis-server is ready');
  return port!;
}

/** Removes what may differ: the order of KEYS, and the time that passes during the test. */
function comparable([name]: Words, reply: DecodedReply): DecodedReply {
  if (name === 'KEYS' && Array.isArray(reply)) return (reply as string[]).toSorted();
  if (typeof reply !== 'number' || reply < 0) return reply;
  // Every generated expiry is a whole number of days away.
  if (name === 'TTL') return Math.round(reply / 86_400);
  return name === 'PTTL' ? Math.round(reply / 86_400_000) : reply;
}

async function repliesTo(redis: RawRedis, step: readonly Words[]): Promise<DecodedReply[]> {
  const replies = await Promise.all(step.map((words) => redis.ask(...words)));
  const queued = step.filter((_, index) => replies[index] === 'QUEUED');
  return replies.map((reply, index) =>
    step[index]![0] === 'EXEC' && Array.isArray(reply)
      ? reply.map((one, at) => comparable(queued[at]!, one))
      : comparable(step[index]!, reply),
  );
}

/** Pipelines `batch` steps at a time, because round trips cost more than the commands. */
async function compare(t: ExecutionContext, fulcrum: RawRedis, count: number, batch: number): Promise<void> {
  const real = await RawRedis.connect(t, await startRealRedis(t));
  const steps = await fc.sample(fc.noBias(randomSteps(Date.now())), { numRuns: count });
  for (let first = 0; first < count; first += batch) {
    const some = steps.slice(first, first + batch);
    const ask = (redis: RawRedis) => Promise.all(some.map((step) => repliesTo(redis, step)));
    const [actual, expected] = await Promise.all([ask(fulcrum), ask(real)]);
    // AVA's comparison is slow, so it only describes a difference.
    const at = some.findIndex((_, index) => !isDeepStrictEqual(actual[index], expected[index]));
    if (at < 0) continue;
    const commands = some[at]!.map((words) => words.join(' ')).join('; ');
    t.deepEqual(actual[at], expected[at], `seed ${SEED}, step ${first + at}: ${commands}`);
  }
  t.pass();
}

withRedis('random commands get the same replies as from redis-server, on an in-memory store', async (t) => {
  await compare(t, (await startTestEndpoint(t)).redis, 10_000, 50);
});

withRedis('random commands get the same replies as from redis-server, on a cluster', async (t) => {
  const { port } = await startRedisProcess(t, await sharedCluster());
  const fulcrum = await RawRedis.connect(t, port);
  t.is(await fulcrum.say('FULCRUM LEVEL ALL'), 'OK');
  await compare(t, fulcrum, 500, 1);
});

/** Commands on KEY whose events have the same names as in Redis. `#` is a value that no other command writes. */
const NOTIFYING_COMMANDS =
  `SET KEY #, SET KEY # NX, SET KEY # XX, SET KEY # KEEPTTL, SET KEY same, SET KEY same EX 1000,
  SETEX KEY 2000 #, GETSET KEY #, SETNX KEY #, MSET KEY # other #, MSETNX KEY # never #, EXPIRE KEY 3000, EXPIRE KEY 4000 NX,
  EXPIRE KEY -1, PERSIST KEY, GETEX KEY EX 5000, GETEX KEY PERSIST, GETDEL KEY, DEL KEY, UNLINK KEY never, GET KEY,
  MGET KEY other, PSETEX KEY 1 #`.split(/,\s+/);

withRedis('random commands cause the same keyspace events as in redis-server', async (t) => {
  const lines = await fc.sample(fc.noBias(fc.constantFrom(...NOTIFYING_COMMANDS)), { numRuns: 300 });
  const eventsAt = async (port: number): Promise<string[]> => {
    const [redis, listener] = [await RawRedis.connect(t, port), await RawRedis.connect(t, port)];
    await redis.say('CONFIG SET notify-keyspace-events KA');
    await listener.say('PSUBSCRIBE __keyspace@0__:heard*');
    const events: string[] = [];
    for (const [index, line] of lines.entries()) {
      await redis.say(line.replace('KEY', 'heard').replaceAll('#', `v${index}`));
      if (line.startsWith('PSETEX')) await until(async () => (await redis.say('GET heard')) === null);
      // A read at ALL puts the change before the marker on every node. Redis ignores the unknown command.
      for (const next of ['FULCRUM LEVEL ALL', 'GET heard', `SET heard-end ${index}`]) await redis.say(next);
      for (let [, , channel, event] = (await listener.next()) as string[]; !channel!.endsWith('-end');) {
        events.push(`${index} ${line}: ${event}`);
        [, , channel, event] = (await listener.next()) as string[];
      }
    }
    return events;
  };
  const { port } = await startRedisProcess(t, await sharedCluster());
  t.deepEqual(await eventsAt(port), await eventsAt(await startRealRedis(t)));
});
