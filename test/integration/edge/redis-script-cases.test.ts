/** Checks the expected replies of the script tests against a real Redis server, if version 7.0 is installed. */
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import test from 'ava';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { RawRedis } from '../../edge/redis/raw-redis.js';
import { SCRIPT_CASES } from '../../edge/redis/script-cases.js';
import { workFolder } from '../cli/run-cli.js';

/** Error messages and number formats differ between Redis versions. */
const HAS_REDIS = / v=7\.0\./.test(String(spawnSync('redis-server', ['--version']).stdout));
const withRedis = HAS_REDIS ? test : test.skip;

withRedis('Redis gives the replies that the script tests expect', async (t) => {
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
  const redis = await RawRedis.connect(t, port);
  for (const [script, expected] of SCRIPT_CASES) {
    await redis.say('DEL k');
    const reply = await redis.ask('EVAL', script, 1, 'k', 'a');
    const sha = createHash('sha1').update(script).digest('hex');
    t.deepEqual(typeof reply === 'string' ? reply.replace(sha, 'SHA') : reply, expected, script);
  }
});
