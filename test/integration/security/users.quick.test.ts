/** Authentication and permissions on real node processes, including attempts to bypass them. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { Metadata, status, type StatusObject } from '@grpc/grpc-js';
import test, { type ExecutionContext } from 'ava';
import { startChaosCluster } from '../../../chaos/index.js';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { AdminClient } from '../../../src/adapters/grpc/admin/admin-client.js';
import { watchNode } from '../../../src/adapters/grpc/admin/node-watch.js';
import { passBytesThrough, PIPE_PATH, WIRE_VERSION_HEADER } from '../../../src/adapters/grpc/frame-stream.js';
import { WIRE_VERSION_MAX } from '../../../src/core/wire-version.js';
import { createDialer } from '../../../src/adapters/grpc/tls.js';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import { connect, connectAdmin, FulcrumError, type Client } from '../../../src/index.js';
import { ending, RawClient } from '../../adapters/transport-harness.js';
import { cliIn, workFolder } from '../cli/run-cli.js';
import { until } from '../../until.js';

/** Connects with only addresses and a token (no cluster file), retrying until it succeeds. */
async function clientWith(
  t: ExecutionContext,
  nodes: readonly string[],
  token?: string,
  discover = true,
): Promise<Client> {
  let client: Client | undefined;
  await until(async () => {
    client = await connect({ nodes, token, discover }).catch(() => undefined);
    return client !== undefined;
  });
  t.teardown(() => client!.close());
  return client!;
}

async function refused(t: ExecutionContext, call: Promise<unknown>): Promise<FulcrumError> {
  return t.throwsAsync(call, { instanceOf: FulcrumError });
}

async function isServed(client: Client, key: string): Promise<boolean> {
  return client.get(key).then(
    () => true,
    () => false,
  );
}

async function logsOf(cluster: LocalCluster): Promise<string> {
  return (await Promise.all(cluster.nodes.map(({ folder }) => readFile(join(folder, 'node.log'), 'utf8')))).join('');
}

test('adding the first user enables authentication and permission checks', async (t) => {
  t.timeout(180_000);
  const cluster = await startCluster();
  t.teardown(() => cluster.stop());
  const root = await cluster.connect();
  for (const key of ['other/1', 'shop/carts/1', 'shop/prices', 'zoo']) await root.put(key, key);
  const early = await clientWith(t, cluster.addresses);
  t.is((await early.get('zoo')).value, 'zoo', 'a cluster without users allows anonymous access');

  const operators = await cluster.admin();
  const token = await operators.addUser('ada', { read: ['shop/'], write: ['shop/carts/'] });
  await until(async () => !(await isServed(early, 'zoo')));
  const secret = token.slice('ada:'.length);
  const wrong = await refused(t, connect({ nodes: cluster.addresses, token: `${token}x` }));
  t.is(wrong.code, 'UNAUTHENTICATED');

  const ada = await clientWith(t, cluster.addresses, token);
  await ada.put('shop/carts/1', 'changed');
  const denied = await refused(t, ada.put('shop/prices', 0));
  t.like(denied, { code: 'PERMISSION_DENIED', definite: true });
  t.regex(denied.message, /user ada has no write permission on "shop\/"/);
  t.is((await refused(t, ada.get('other/1'))).code, 'PERMISSION_DENIED');
  for (const told of [wrong, denied, ada])
    t.false(inspect(told, { depth: Infinity, showHidden: true }).includes(secret), 'no error has the token in it');
  const seen: string[] = [];
  for await (const { key } of ada.scan()) seen.push(key);
  t.deepEqual(seen, ['shop/carts/1', 'shop/prices'], 'a scan returns only readable keys');
  const watch = ada.watch();
  await watch.begun;
  for (const key of ['other/1', 'zoo', 'shop/prices']) await root.put(key, key);
  t.like(await watch.next(), { value: { key: 'shop/prices' } }, 'a watch reports only readable keys');
  await watch.return();

  const admin = await connectAdmin({ nodes: cluster.addresses, token });
  t.teardown(() => admin.close());
  await refused(t, admin.addUser('eve', { admin: [''] }));
  await refused(t, admin.changePolicy('PA/EL'));
  t.is((await root.get('shop/prices')).value, 'shop/prices', 'nothing was changed');
  await operators.changePolicy('PA/EC');
  t.regex(await logsOf(cluster), /"audit":"ChangePolicy","by":"root","request":\{"policy":"PA\/EC"\}/);
});

/** Covers every client RPC except health checks and reflection, which need no authentication. */
test('every RPC requires a valid token, and admin RPCs require the admin permission', async (t) => {
  t.timeout(120_000);
  const cluster = await startCluster({ nodes: 1 });
  t.teardown(() => cluster.stop());
  const [address = ''] = cluster.addresses;
  const token = await (await cluster.admin()).addUser('ada', { read: ['shop/'] });
  const raw = new RawClient(address);
  t.teardown(() => raw.close());
  const { ADMIN_SERVICE, CHAOS_SERVICE, KV_SERVICE } = await import('../../../src/adapters/grpc/grpc-services.js');
  const answerTo = (path: string, said: string | undefined): Promise<StatusObject> => {
    const metadata = new Metadata();
    if (said !== undefined) metadata.set('authorization', said);
    const call = raw.client.makeBidiStreamRequest<Buffer, Buffer>(path, passBytesThrough, passBytesThrough, metadata);
    call.on('error', () => undefined).on('data', () => t.fail(`${path} has answered`));
    call.end(Buffer.alloc(0));
    return ending(call);
  };
  for (const service of [ADMIN_SERVICE, CHAOS_SERVICE, KV_SERVICE]) {
    for (const { path } of Object.values(service)) {
      for (const said of [undefined, '', 'Bearer', 'Bearer root:', 'Bearer ada:x', `Basic ${btoa(token)}`])
        t.is((await answerTo(path, said)).code, status.UNAUTHENTICATED, `${path} to ${said}`);
      if (service !== KV_SERVICE) t.is((await answerTo(path, `Bearer ${token}`)).code, status.PERMISSION_DENIED, path);
    }
  }
});

test('rotating a token or removing a user revokes access on every node, including open streams', async (t) => {
  t.timeout(180_000);
  const cluster = await startCluster();
  t.teardown(() => cluster.stop());
  const run = cliIn(await workFolder(t));
  const at = ['--cluster', cluster.file];
  const told = async (...args: string[]): Promise<string> => {
    const { code, out, err } = await run('user', ...args, '--json', ...at);
    t.is(code, 0, err);
    return (JSON.parse(out) as { token: string }).token;
  };
  const operators = await cluster.admin();
  const first = await told('add', 'ada', '--read', 'shop/', '--admin', '');
  t.regex((await run('user', 'list', ...at)).out, /ada +"shop\/" +- +""/);
  const everywhere = await Promise.all(cluster.addresses.map((node) => clientWith(t, [node], first, false)));
  const streams = cluster.addresses.flatMap((address) => {
    const raw = new RawClient(address);
    t.teardown(() => raw.close());
    const metadata = new Metadata();
    metadata.set('authorization', `Bearer ${first}`);
    metadata.set(WIRE_VERSION_HEADER, String(WIRE_VERSION_MAX));
    const pipe = raw.client.makeBidiStreamRequest<Buffer, Buffer>(
      PIPE_PATH,
      passBytesThrough,
      passBytesThrough,
      metadata,
    );
    pipe.on('error', () => undefined);
    const watched = new Promise<string | undefined>((resolve) => {
      const watcher = { onSample: () => undefined, onEnd: (reason?: FulcrumError) => resolve(reason?.code) };
      t.teardown(watchNode(address, watcher, createDialer({ token: first })));
    });
    return [ending(pipe).then(({ code }) => status[code]), watched];
  });
  const watch = (await clientWith(t, cluster.addresses, first)).watch({ prefix: 'shop/' });
  await watch.begun;
  const next = watch.next();
  const second = await operators.rotateUser('ada');
  t.deepEqual(
    await Promise.all(streams),
    streams.map(() => 'UNAUTHENTICATED'),
  );
  const served = await Promise.all(everywhere.map((client) => isServed(client, 'shop/1')));
  t.false(served.includes(true), 'a node that has ended the streams of a token accepts no further call with it');
  await t.throwsAsync(next, { code: 'UNAUTHENTICATED' });

  const again = await clientWith(t, cluster.addresses, second);
  t.regex((await run('user', 'remove', 'ada', ...at)).out, /no users left, so only root/);
  t.false(await isServed(again, 'shop/1'));
  const logs = await logsOf(cluster);
  t.regex(logs, /"audit":"ChangeUser","by":"root".*"name":"ada"/);
  for (const token of [first, second]) t.false(logs.includes(token.slice('ada:'.length)), 'tokens are never logged');
  await cluster.restart('n1');
  const stranger = connect({ nodes: [cluster.nodes[0]!.address], discover: false });
  t.is((await refused(t, stranger)).code, 'UNAUTHENTICATED', 'authentication stays on after the last user is removed');
  t.regex((await run('user', 'open', ...at)).out, /Anyone who can reach a node has full access/);
  await clientWith(t, cluster.addresses);
});

test('a partitioned node enforces its last known permissions and rejects user changes', async (t) => {
  t.timeout(180_000);
  const cluster = await startChaosCluster({ policy: 'PA/EL', toxiproxy: 'embedded' });
  t.teardown(() => cluster.stop());
  const operators = await cluster.admin();
  const token = await operators.addUser('ada', { read: ['shop/'], write: ['shop/'] });
  const n1 = cluster.nodes[0]!.address;
  const ada = await clientWith(t, [n1], token, false);
  await cluster.partition('isolate n1');
  await ada.put('shop/1', 'here', { timeoutMs: 10_000 });
  await until(async () => {
    const { code, message } = await refused(t, ada.put('other/1', 1));
    return code === 'PERMISSION_DENIED' && /user list has been unconfirmed for \d+ s/.test(message);
  });
  const behind = new AdminClient(n1, new MsgpackValueCodec(), cluster.credentials);
  t.teardown(() => behind.close());
  const eve = { action: 'add', name: 'eve', grants: { read: [], write: [], admin: [''] } } as const;
  t.is((await refused(t, behind.changeUser(eve, 5_000))).code, 'UNAVAILABLE');
  await t.throwsAsync(operators.removeUser('ada'), { code: 'LEVEL_NOT_MET', message: /stored, but n\d did not/ });
  t.true(await isServed(ada, 'shop/1'), 'the removal cannot reach the partitioned node');
  await cluster.heal();
  await operators.removeUser('ada');
  t.false(await isServed(ada, 'shop/1'));
  t.deepEqual((await operators.users()).users, []);
});
