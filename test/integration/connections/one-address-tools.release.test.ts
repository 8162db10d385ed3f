/** Everything that reads a key range, through a load balancer in front of five nodes that are otherwise unreachable. */
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { startChaosCluster, type ChaosCluster } from '../../../chaos/index.js';
import { startCluster } from '../../../cluster/index.js';
import { connect, type Client } from '../../../src/index.js';
import { putAll, untilAnswered } from '../calls/client-helpers.js';
import { cliIn, RunningCli, workFolder } from '../cli/run-cli.js';

const LISTENING = /"event":"listening".*?"address":"([^"]+)"/;
const KEYS = Array.from({ length: 300 }, (_, index) => `key/${String(index).padStart(3, '0')}`);

let cluster: ChaosCluster;
let balancer: RunningCli | undefined;
let address: string;
test.before(async () => {
  cluster = await startChaosCluster({ nodes: 5 });
  const writer = await cluster.connect();
  await putAll(
    writer,
    KEYS.map((key) => ({ key, value: key })),
    'ALL',
  );
  await writer.close();
  await cluster.partition('clients | n1 n2 n3 n4 n5');
  const direct = cluster.targets.map((node) => node.address).join(',');
  balancer = new RunningCli('.', ['balance', '--port', '0', '--nodes', direct, '--json']);
  await balancer.waitForOutput(LISTENING);
  address = LISTENING.exec(balancer.out)![1]!;
});
test.after.always(async () => {
  balancer?.child.kill('SIGKILL');
  await cluster.stop();
});

async function clientOf(t: ExecutionContext): Promise<Client> {
  const client = await connect({ nodes: [address], discover: false, timeoutMs: 30_000 });
  t.teardown(() => client.close());
  return client;
}

async function keysOf(client: Client): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of client.scan()) keys.push(key);
  return keys;
}

/** Runs a command through the balancer and returns its output. */
async function run(t: ExecutionContext, ...args: string[]): Promise<string> {
  const { code, out, err } = await cliIn(await workFolder(t))(...args, '--nodes', address);
  t.is(code, 0, err);
  return out;
}

async function serve(t: ExecutionContext, command: string): Promise<{ url: string; port: number }> {
  const cli = new RunningCli('.', [command, '--nodes', address, '--port', '0', '--json']);
  t.teardown(() => void cli.child.kill('SIGKILL'));
  await cli.waitForOutput(/\}\n/);
  return JSON.parse(cli.out) as { url: string; port: number };
}

test.serial('export writes every key', async (t) => {
  t.is(await run(t, 'export', '-'), KEYS.map((key) => `${JSON.stringify({ key, value: key })}\n`).join(''));
});

test.serial('backup reads every key from all its replicas', async (t) => {
  const out = await run(t, 'backup', join(await workFolder(t), 'backup'), '--level', 'ALL', '--json');
  t.like(JSON.parse(out), { keys: KEYS.length });
});

test.serial('copy transfers and verifies every key', async (t) => {
  await using destination = await startCluster({ nodes: 1 });
  const to = ['--to', `fulcrum://${destination.addresses[0]!}`, '--json'];
  t.like(JSON.parse(await run(t, 'copy', ...to)), { copied: KEYS.length });
  t.like(JSON.parse(await run(t, 'copy', ...to, '--verify')), { same: true, compared: KEYS.length });
});

test.serial('a watch delivers a snapshot', async (t) => {
  const keys: string[] = [];
  for await (const { key } of (await clientOf(t)).watch({ snapshot: true })) if (keys.push(key) === KEYS.length) break;
  t.deepEqual(keys.toSorted(), KEYS);
});

test.serial('the gateway lists a prefix', async (t) => {
  const { url } = await serve(t, 'gateway');
  const keys: string[] = [];
  for (let path: string | undefined = '/kv/key/?limit=120'; path !== undefined;) {
    const response = await fetch(new URL(path, url));
    keys.push(...((await response.json()) as { items: { key: string }[] }).items.map(({ key }) => key));
    path = /<(.*)>/.exec(response.headers.get('link') ?? '')?.[1];
  }
  t.deepEqual(keys, KEYS);
});

test.serial('Redis SCAN and DBSIZE see every key', async (t) => {
  const redis = new Redis((await serve(t, 'redis')).port, '127.0.0.1');
  t.teardown(() => redis.disconnect());
  t.deepEqual((await redis.scanStream({ count: 70 }).toArray()).flat(), KEYS);
  t.is(await redis.dbsize(), KEYS.length);
});

test.serial('a scan returns every key, also after a node is killed', async (t) => {
  const client = await clientOf(t);
  const { receipt } = (await client.page({ limit: 1 })).items[0]!;
  t.deepEqual(await keysOf(client), KEYS);
  await cluster.kill(receipt.coordinator);
  t.deepEqual(await untilAnswered(() => keysOf(client)), KEYS);
});
