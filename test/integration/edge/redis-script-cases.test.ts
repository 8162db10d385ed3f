/** Compares Lua scripts with a real Redis server, if version 7.0 is installed. */
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { RawRedis } from '../../edge/redis/raw-redis.js';
import { startTestEndpoint } from '../../edge/redis/redis-rig.js';
import { SCRIPT_CASES } from '../../edge/redis/script-cases.js';
import { workFolder } from '../cli/run-cli.js';
import { LIBRARY_CALLS } from './lua-library-calls.js';

/** Error messages and number formats differ between Redis versions. */
const HAS_REDIS = / v=7\.0\./.test(String(spawnSync('redis-server', ['--version']).stdout));
const withRedis = HAS_REDIS ? test.serial : test.skip;

/** C leaves the conversion of a negative number to an unsigned integer to the processor. */
const withRedisOnX64 = process.arch === 'x64' ? withRedis : test.skip;

async function startRealRedis(t: ExecutionContext): Promise<RawRedis> {
  const [port] = (await randomFreePorts(1)) as [number];
  const options = ['--port', `${port}`, '--bind', '127.0.0.1', '--save', '', '--dir', await workFolder(t)];
  const server = spawn('redis-server', options);
  t.teardown(() => void server.kill('SIGKILL'));
  await new Promise<void>((resolve, reject) => {
    let log = '';
    server.stdout.on('data', (chunk: Buffer) => {
      log += chunk.toString();
      if (log.includes('Ready to accept')) resolve();
    });
    server.on('exit', () => reject(new Error(log)));
  });
  return RawRedis.connect(t, port);
}

withRedis('Redis gives the replies that the script tests expect', async (t) => {
  const redis = await startRealRedis(t);
  for (const [script, expected] of SCRIPT_CASES) {
    await redis.say('DEL k');
    const reply = await redis.ask('EVAL', script, 1, 'k', 'a');
    const sha = createHash('sha1').update(script).digest('hex');
    t.deepEqual(typeof reply === 'string' ? reply.replace(sha, 'SHA') : reply, expected, script);
  }
});

/** Returns the expression's values, with every digit of the numbers. */
const scriptOf = (expression: string): string => `local values = {${expression}}
  for i, value in pairs(values) do
    values[i] = type(value) == 'number' and string.format('number %.17g', value) or tostring(value)
  end
  return values`;

for (const [library, expressions] of Object.entries(LIBRARY_CALLS))
  withRedisOnX64(`Lua's ${library} gives the same results and errors as in Redis`, async (t) => {
    const servers = [await startRealRedis(t), (await startTestEndpoint(t)).redis];
    const results = [];
    for (const expression of expressions) {
      const [redis, fulcrum] = await Promise.all(servers.map((to) => to.ask('EVAL', scriptOf(expression), 1, 'k')));
      results.push({ expression, redis, fulcrum });
    }
    t.deepEqual(results.filter(({ redis, fulcrum }) => !isDeepStrictEqual(redis, fulcrum)).slice(0, 10), []);
    t.true(results.filter(({ redis }) => Array.isArray(redis)).length > results.length / 2, 'most calls succeed');
  });
