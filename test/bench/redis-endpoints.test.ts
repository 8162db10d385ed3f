import test from 'ava';
import { versionOf } from '../../bench/compare/peer.js';
import { redis } from '../../bench/compare/redis.js';
import {
  COMMANDS,
  ENDPOINTS,
  measureRedisEndpoints,
  redisEndpointLines,
} from '../../bench/measures/redis-endpoints.js';

const withRedis = versionOf(redis) === undefined ? test.skip : test;

withRedis("redis-benchmark runs against Redis, a node's Redis port and fulcrum redis", async (t) => {
  t.timeout(120_000);
  const measured = (await measureRedisEndpoints({ seconds: 0.1, warmup: 0.1, rounds: 1 }))!;
  t.deepEqual(
    measured.rows.map(({ command, door }) => `${command} ${door}`),
    COMMANDS.flatMap((command) => ENDPOINTS.map((endpoint) => `${command} ${endpoint}`)),
  );
  t.true(measured.rows.every(({ perSecond, share }) => perSecond > 0 && share > 0));
  t.is(redisEndpointLines(measured).length, 1 + measured.rows.length);
});

test('the Redis benchmark is reported as skipped if Redis is not installed', (t) => {
  t.regex(redisEndpointLines(undefined).join('\n'), /^SKIPPED: redis-server is not installed/);
});
