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

async function startRealRedis(t: ExecutionContext): Promise<RawRedis> {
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
  return RawRedis.connect(t, port!);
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
  const real = await startRealRedis(t);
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
