/** A cluster that keeps its data admits only those who can read its secret, until it is started with --insecure. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { connect, connectAdmin } from '../../../src/index.js';
import { RawRedis, replyText } from '../../edge/redis/raw-redis.js';
import { until } from '../../until.js';
import { CLI, cliIn, ownPorts, RunningCli, workFolder } from '../cli/run-cli.js';

const ENTRY_POINT = join(import.meta.dirname, '../../../../examples/deploy/entrypoint.sh');

async function up(folder: string, ...flags: string[]): Promise<string> {
  const { out } = await cliIn(folder)('up', '--detach', '--json', '--nodes', '1', ...flags);
  return (JSON.parse(out) as { nodes: { address: string }[] }).nodes[0]!.address;
}

/** Returns a runner of commands that cannot see this account's files. */
async function otherAccount(t: ExecutionContext) {
  const home = await workFolder(t);
  return (args: string[], env = {}) =>
    new RunningCli(home, args, undefined, { HOME: home, XDG_STATE_HOME: undefined, ...env }).finished;
}

async function serve(t: ExecutionContext, folder: string, command: string): Promise<number> {
  const cli = new RunningCli(folder, [command, '--port', '0']);
  t.teardown(async () => {
    cli.child.kill();
    await cli.finished;
  });
  await cli.waitForOutput(/127\.0\.0\.1:\d+[^]*\n/);
  if (command !== 'balance') t.regex(cli.out, /npx fulcrum url --token/);
  return Number(/127\.0\.0\.1:(\d+)/.exec(cli.out)![1]);
}

/** Runs the image's entry point without arguments. Returns a function that reads its log. */
async function runEntryPoint(t: ExecutionContext, cwd: string): Promise<() => string> {
  await writeFile(join(cwd, 'fulcrum'), `#!/bin/sh\nexec "${process.execPath}" "${CLI}" "$@"\n`, { mode: 0o755 });
  const env = { ...process.env, PATH: `${cwd}:${process.env['PATH']}` };
  const child = spawn('sh', [ENTRY_POINT], { cwd, env, stdio: ['ignore', 'ignore', 'pipe'] });
  const closed = once(child, 'close');
  t.teardown(async () => {
    child.kill();
    await closed;
  });
  let log = '';
  child.stderr.on('data', (text) => (log += String(text)));
  return () => log;
}

test('up admits only its owner on every port, also after a start with --insecure', async (t) => {
  const [folder, other] = [await workFolder(t), await otherAccount(t)];
  const fulcrum = cliIn(folder);
  const address = await up(folder, '--insecure', ...(await ownPorts()));
  t.is((await other(['put', 'apikey', 'secret', '--nodes', address])).code, 0);
  await using earlier = await connect({ nodes: [address], timeoutMs: 30_000 });
  await fulcrum('down');

  await up(folder, '--chaos');
  await until(() => earlier.get('apikey').then(Boolean, () => false));
  for (const args of ['get apikey', 'del apikey', 'user add other --admin=']) {
    const { code, err } = await other([...args.split(' '), '--nodes', address]);
    t.not(code, 0);
    t.regex(err, /UNAUTHENTICATED.*fulcrum url/);
  }
  t.regex((await fulcrum('up', '--detach', '--insecure')).err, /already running with authentication/);
  t.regex((await fulcrum('user', 'open')).err, /--insecure/);

  const balancer = await serve(t, folder, 'balance');
  for (const target of [address, address.replace('127.0.0.1', 'localhost'), `fulcrum://127.0.0.1:${balancer}`]) {
    await using client = await connect(target);
    t.is((await client.get('apikey')).value, 'secret', target);
  }
  const admin = await connectAdmin({ nodes: [address] });
  t.teardown(() => admin.close());
  t.false((await admin.users()).isOpen);
  t.is((await cliIn(await workFolder(t))('get', 'apikey', '--nodes', address)).out, 'secret');

  const { url, token } = JSON.parse((await fulcrum('url', '--json')).out) as { url: string; token: string };
  t.is((await other(['get', 'apikey'], { FULCRUM_URL: url })).out, 'secret');

  const value = `http://127.0.0.1:${await serve(t, folder, 'gateway')}/kv/apikey`;
  t.is((await fetch(value)).status, 401);
  t.is(await (await fetch(value, { headers: { authorization: `Bearer ${token}` } })).json(), 'secret');
  const redis = await RawRedis.connect(t, await serve(t, folder, 'redis'));
  t.regex(replyText(await redis.say('GET apikey')), /NOAUTH/);
  await redis.say(`AUTH ${token}`);
  t.regex(replyText(await redis.say('GET apikey')), /secret/);

  // An account that controls the proxies could redirect the owner's clients, and so obtain their token.
  const { toxiproxy } = JSON.parse((await fulcrum('chaos', 'status', '--json')).out) as { toxiproxy: { url: string } };
  t.is((await fetch(`${toxiproxy.url}/proxies`)).status, 200);
  t.is((await fetch(new URL('/proxies', toxiproxy.url))).status, 404);
  t.regex(await readFile(join(folder, '.fulcrum/.gitignore'), 'utf8'), /^chaos\.json$/m);
});

test('a cluster in a folder requires authentication, and a temporary one does not', async (t) => {
  const other = await otherAccount(t);
  await using kept = await startCluster({ nodes: 1, folder: await workFolder(t) });
  await using temporary = await startCluster({ nodes: 1 });
  t.regex((await other(['put', 'key', 'value', '--nodes', kept.addresses[0]!])).err, /UNAUTHENTICATED/);
  t.is((await other(['put', 'key', 'value', '--nodes', temporary.addresses[0]!])).code, 0);
});

test("the image's node requires the URL that it prints, also on the volume of an earlier release", async (t) => {
  const [folder, other] = [await workFolder(t), await otherAccount(t)];
  const [grpc, http, redis] = (await randomFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  await cliIn(folder)('init', grpc!, '--file', '.fulcrum/cluster.json');
  const file = join(folder, '.fulcrum/cluster.json');
  const { name } = JSON.parse(await readFile(file, 'utf8')) as { name: string };
  // This spelling of 127.0.0.1 counts as another machine, so the test opens no port beyond loopback.
  const node = { id: 'n1', address: grpc, http, redis, listen: '127.1' };
  await writeFile(file, JSON.stringify({ name, insecure: true, nodes: [node] }));
  const log = await runEntryPoint(t, folder);
  await until(() => log().includes('Redis endpoint is listening'));

  const url = /fulcrum:\/\/\S+/.exec(log())![0].replace('127.0.0.1', '127.1');
  t.is((await other(['put', 'key', 'value'], { FULCRUM_URL: url })).code, 0);
  t.regex((await other(['get', 'key'], { FULCRUM_URL: url.replace('?tls=off', '') })).err, /tls=off/);
  t.regex((await other(['get', 'key', '--nodes', grpc!])).err, /UNAUTHENTICATED/);
  const anonymous = await RawRedis.connect(t, Number(redis!.split(':')[1]));
  t.regex(replyText(await anonymous.say('GET key')), /NOAUTH/);
});
