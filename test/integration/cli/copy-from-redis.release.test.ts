import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect as dial, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import test, { type ExecutionContext } from 'ava';
import { createClient } from 'redis';
import { startCluster } from '../../../cluster/index.js';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { CertificateFolder } from '../../../src/adapters/cluster-file/certificate-folder.js';
import { matchesTtl } from '../expiry-time.js';
import { RunningCli, workFolder } from './run-cli.js';

const whereInstalled = spawnSync('redis-server', ['--version']).status === 0 ? test.serial : test.skip;

let cluster: Awaited<ReturnType<typeof startCluster>>;
test.before(async () => {
  cluster = await startCluster({ nodes: 1 });
});
test.after.always(() => cluster.stop());

async function startRedis(t: ExecutionContext, ...settings: string[]) {
  t.timeout(180_000);
  const folder = await workFolder(t);
  const [port] = await randomFreePorts(1);
  const flags = ['--bind', '127.0.0.1', '--port', String(port), '--save', '', '--requirepass', 'SECRET'];
  const server = spawn('redis-server', [...flags, ...settings], { cwd: folder });
  const exited = once(server, 'exit');
  const stop = async (): Promise<void> => {
    server.kill('SIGKILL');
    await exited;
  };
  t.teardown(stop);
  let log = '';
  server.stdout.on('data', (text: Buffer) => (log += text.toString()));
  t.true(await waitUntil(() => /Ready to accept/i.test(log), 60_000), log);
  const url = `redis://:SECRET@127.0.0.1:${port}`;
  const redis = await createClient({ url }).connect();
  t.teardown(() => {
    if (redis.isOpen) redis.destroy();
  });
  const run = (args: string[], env = {}) => new RunningCli(folder, args, undefined, env).finished;
  const copy = (from: string, ...more: string[]) =>
    run(['copy', '--from', from, '--cluster', cluster.file, '--json', ...more]);
  /** Creates an ACL user and returns its URL. */
  const user = async (...rules: string[]): Promise<string> => {
    await redis.aclSetUser('app', ['reset', 'on', '>password', ...rules]);
    return `redis://app:password@127.0.0.1:${port}`;
  };
  return { folder, port: port!, url, redis, run, copy, user, stop };
}

whereInstalled('copy --from copies strings with their TTLs, and reports what it skips', async (t) => {
  const { url, redis, copy, run, stop } = await startRedis(t);
  await redis.mSet(Array.from({ length: 600 }, (_, i): [string, string] => [`k${i}`, `v${i}`]));
  await redis.set(Buffer.from([0xff]), Buffer.from([0, 0xfe]));
  const startedMs = Date.now();
  await redis.pSetEx('session', 3_600_000, 'ada');
  await redis.set('large', 'x'.repeat(1024 * 1024 + 1));
  await redis.hSet('profile', 'name', 'Ada');
  await redis.select(1);
  await redis.lPush('queue', 'job');
  redis.destroy();

  t.regex((await copy(url)).out, /keys outside database 0, in 1.*0 keys were copied/);
  const copied = await copy(`${url}/0`, '--skip-invalid');
  t.is(copied.code, 0, copied.out);
  t.like(JSON.parse(copied.out), {
    read: 604,
    copied: 602,
    replaced: 0,
    skipped: { hash: { count: 1, examples: ['profile'] }, 'value over 1 MiB': { count: 1 } },
  });
  t.regex(copied.err, /Database 1 .* not copied/);
  const db = await cluster.connect();
  t.like(await db.get('k599'), { value: Buffer.from('v599'), expiresAtMs: undefined });
  t.deepEqual((await db.get('$bytes:\xff')).value, Buffer.from([0, 0xfe]));
  t.true(matchesTtl((await db.get('session')).expiresAtMs, 3_600_000, startedMs));

  await db.delete('k0');
  const lease = await db.lock('k0', { ttlMs: 600_000 });
  const incomplete = await run(['copy', '--cluster', cluster.file], { FULCRUM_COPY_FROM: `${url}/0` });
  t.is(incomplete.code, 2);
  t.regex(incomplete.err, /601 of 604 keys were copied.*held lock in the destination: 1.*--skip-invalid/);
  t.like((await db.get('k0')).value, { token: lease.token });
  await lease.release();
  const refused = await copy(url.replace('SECRET', 'WRONG_SECRET'));
  t.regex(refused.out, /Check the user and password/);
  t.notRegex(refused.out + refused.err, /SECRET/);
  await stop();
  t.is((await copy(url)).code, 3);
});

whereInstalled('copy --from keeps the databases apart, unless --to-database merges them', async (t) => {
  const { url, redis, copy, run } = await startRedis(t, '--databases', '17');
  for (const database of [0, 1, 16]) {
    await redis.select(database);
    await redis.set('café', `of ${database}`);
  }
  for (const database of [0, 1])
    t.like(JSON.parse((await copy(`${url}/${database}`)).out), { database, read: 1, copied: 1, replaced: 0 });
  t.regex((await copy(`${url}/16`)).out, /Nothing was done.*--to-database/);
  const db = await cluster.connect();
  t.deepEqual((await db.get('café')).value, Buffer.from('of 0'));
  t.deepEqual((await db.get('$bytes:db1:caf\xc3\xa9')).value, Buffer.from('of 1'));

  t.regex((await copy(`${url}?db=1`)).out, /takes no parameters/);
  const merged = await run(['copy', '--from', `${url}/16`, '--to-database', '0', '--cluster', cluster.file]);
  t.regex(merged.out, /read 1, stored 1 \(1 replaced\), skipped 0/);
  t.deepEqual((await db.get('café')).value, Buffer.from('of 16'));
});

whereInstalled(
  "copy --from skips the keys outside an ACL user's patterns, but stops at a forbidden command",
  async (t) => {
    const { redis, copy, user } = await startRedis(t);
    await redis.mSet(Array.from({ length: 600 }, (_, i): [string, string] => [`${i % 2 ? 'app' : 'other'}:${i}`, 'v']));
    const { out, err } = await copy(await user('~app:*', '+@read'), '--skip-invalid');
    t.like(JSON.parse(out), { read: 600, copied: 300, skipped: { 'not readable by the Redis user': { count: 300 } } });
    t.regex(err, /refused INFO, so other databases may have keys/);
    t.regex((await copy(await user('~*', '+@read', '-get'))).out, /NOPERM.*needs \+@read/);
  },
);

whereInstalled('copy --from warns of other shards even if the user may not run INFO', async (t) => {
  const [bus] = await randomFreePorts(1);
  const { copy, user } = await startRedis(t, '--cluster-enabled', 'yes', '--cluster-port', String(bus));
  t.regex((await copy(await user('~*', '+@read'))).err, /one shard of a Redis Cluster/);
});

whereInstalled('copy --from rediss:// sends a host name, but no IP address, as the TLS server name', async (t) => {
  const { folder, port, redis, run } = await startRedis(t);
  await redis.set('over-tls', 'v');
  const certs = new CertificateFolder(join(folder, 'cluster.json'));
  await certs.authority('test');
  await certs.addNode('front', [], 1);
  const names: unknown[] = [];
  const [key, cert] = ['front.key', 'front.pem'].map((file) => readFileSync(join(certs.path, file)));
  const front = createServer({ key, cert }, (socket) => {
    names.push(socket.servername);
    const upstream = dial(port, '127.0.0.1').on('error', () => socket.destroy());
    socket
      .on('error', () => upstream.destroy())
      .pipe(upstream)
      .pipe(socket);
  }).listen(0, '127.0.0.1');
  t.teardown(() => void front.close());
  await once(front, 'listening');
  for (const host of ['localhost', '127.0.0.1']) {
    const from = `rediss://:SECRET@${host}:${(front.address() as AddressInfo).port}`;
    const { out, err } = await run(['copy', '--from', from, '--cluster', cluster.file], {
      NODE_EXTRA_CA_CERTS: 'certs/ca.pem',
    });
    t.regex(out, /stored 1/, err);
  }
  t.deepEqual(names, ['localhost', false]);
});
