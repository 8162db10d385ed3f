import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import test from 'ava';
import { createClient } from 'redis';
import { startCluster } from '../../../cluster/index.js';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { cliIn, workFolder } from './run-cli.js';

const whereInstalled = spawnSync('redis-server', ['--version']).status === 0 ? test : test.skip;

whereInstalled('copy --from copies strings with their TTLs, and reports what it skips', async (t) => {
  t.timeout(120_000);
  const folder = await workFolder(t);
  const [port] = await randomFreePorts(1);
  const flags = ['--bind', '127.0.0.1', '--port', String(port), '--save', '', '--requirepass', 'SECRET'];
  const server = spawn('redis-server', flags, { cwd: folder });
  const exited = once(server, 'exit');
  t.teardown(async () => {
    server.kill('SIGKILL');
    await exited;
  });
  let log = '';
  server.stdout.on('data', (text: Buffer) => (log += text.toString()));
  t.true(await waitUntil(() => /Ready to accept/i.test(log), 60_000), log);
  const url = `redis://:SECRET@127.0.0.1:${port}`;
  const redis = await createClient({ url }).connect();
  await redis.mSet(Array.from({ length: 600 }, (_, i): [string, string] => [`k${i}`, `v${i}`]));
  await redis.set(Buffer.from([0xff]), Buffer.from([0, 0xfe]));
  await redis.pSetEx('session', 3_600_000, 'ada');
  await redis.set('large', 'x'.repeat(1024 * 1024 + 1));
  await redis.hSet('profile', 'name', 'Ada');
  await redis.select(1);
  await redis.lPush('queue', 'job');
  redis.destroy();

  await using cluster = await startCluster({ nodes: 1 });
  const copy = (from: string) => cliIn(folder)('copy', '--from', from, '--cluster', cluster.file, '--json');
  const copied = await copy(url);
  t.is(copied.code, 0, copied.out);
  t.like(JSON.parse(copied.out), {
    copied: 602,
    skipped: { hash: { count: 1, examples: ['profile'] }, 'value over 1 MiB': { count: 1 } },
  });
  t.regex(copied.err, /Database 1 .* not copied/);
  const db = await cluster.connect();
  t.like(await db.get('k599'), { value: Buffer.from('v599'), expiresAtMs: undefined });
  t.deepEqual((await db.get('$bytes:\xff')).value, Buffer.from([0, 0xfe]));
  t.true(Math.abs((await db.get('session')).expiresAtMs! - Date.now() - 3_600_000) < 120_000);

  t.regex((await copy(`${url}/1`)).out, /Nothing was copied.*list: 1/);
  const refused = await copy(url.replace('SECRET', 'WRONG_SECRET'));
  t.regex(refused.out, /Check the user and password/);
  t.notRegex(refused.out + refused.err, /SECRET/);
  server.kill('SIGKILL');
  await exited;
  t.is((await copy(url)).code, 3);
});
