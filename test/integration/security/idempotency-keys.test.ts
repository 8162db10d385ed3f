/** Only `root` can learn the outcome of another user's write that has the same idempotency key. */
import { createHash } from 'node:crypto';
import test, { type ExecutionContext } from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { readSecret, rootToken } from '../../../src/adapters/cluster-file/cluster-secret.js';
import { connect, type Client } from '../../../src/index.js';
import { until } from '../../until.js';
import { codeOf, UnaryClient } from '../calls/unary-client.js';
import { RunningCli } from '../cli/run-cli.js';
import { startGatewayProcess } from '../edge/gateway-process.js';

const timeoutMs = 30_000;
const MISMATCH = { code: 'OP_MISMATCH' };
const tokens = { ada: '', bob: '' };
let cluster: LocalCluster;

/** Connects to one node, which forwards the writes that other nodes coordinate. */
async function clientOf(t: ExecutionContext, token: string | undefined, node = 0): Promise<Client> {
  let client: Client | undefined;
  await until(async () => {
    const options = { nodes: [cluster.addresses[node]!], token, discover: false, timeoutMs };
    client = await connect(options).catch(() => undefined);
    return client !== undefined;
  });
  t.teardown(() => client!.close());
  return client!;
}

test.before(async (t) => {
  t.timeout(180_000);
  cluster = await startCluster();
});

test.after.always(() => cluster.stop());

test.serial('without users, all callers are one, and their records stay valid for the first user', async (t) => {
  const callers = [await cluster.connect({ timeoutMs }), await clientOf(t, undefined), await clientOf(t, 'any:name')];
  for (const caller of callers) t.is((await caller.increment('open', 1, { opId: 'open' })).value, 1);
  const admin = await cluster.admin();
  for (const name of ['ada', 'bob'] as const) tokens[name] = await admin.addUser(name, { admin: ['shop/', 'open'] });
  for (const node of cluster.addresses.keys()) {
    const bob = await clientOf(t, tokens.bob, node);
    await until(async () => (await bob.get('other').catch((error: unknown) => error)) instanceof Error);
    t.is((await bob.increment('open', 1, { opId: 'open' })).value, 1);
  }
});

const WRITES: Readonly<Record<string, (db: Client, key: string, opId: string) => Promise<unknown>>> = {
  put: (db, key, opId) => db.put(key, 1, { opId }),
  create: (db, key, opId) => db.create(key, 1, { opId }),
  delete: (db, key, opId) => db.delete(key, { opId }),
  increment: (db, key, opId) => db.increment(key, 1, { opId }),
  update: (db, key, opId) => db.update<number>(key, (count = 0) => count + 1, { opId }),
  commit: (db, key, opId) => db.atomic().put(key, 1).commit({ opId }),
  transaction: (db, key, opId) => db.transaction((tx) => tx.put(key, 1), { opId }),
  putMany: async (db, key, opId) => {
    for (const entry of await db.putMany([{ key, value: 1, opId }])) if (!entry.ok) throw entry.error;
  },
};

for (const [call, write] of Object.entries(WRITES)) {
  test.serial(
    `${call} and its resolution refuse another user's opId, replay the user's own, and answer root`,
    async (t) => {
      const key = `shop/${call}`;
      const resolve = (db: Client) =>
        call === 'commit' || call === 'transaction' ? db.resolveTransaction(call) : db.resolve(key, call);
      const first = await clientOf(t, tokens.ada);
      const root = await cluster.connect({ timeoutMs });
      await write(first, key, call);
      const { version } = await first.get(key);
      for (const node of cluster.addresses.keys()) {
        const [ada, bob] = [await clientOf(t, tokens.ada, node), await clientOf(t, tokens.bob, node)];
        await t.throwsAsync(write(bob, key, call), { ...MISMATCH, message: /another user/ });
        await t.throwsAsync(resolve(bob), MISMATCH);
        await write(ada, key, call);
        t.like(await resolve(ada), { outcome: 'applied' });
      }
      t.like(await resolve(root), { outcome: 'applied' });
      await t.throwsAsync(resolve(await clientOf(t, tokens.bob)), MISMATCH);
      t.like(await first.get(key), { version });
    },
  );
}

test.serial("a transaction's result needs no grant, and no other user can read or change it", async (t) => {
  const [ada, bob] = [await clientOf(t, tokens.ada), await clientOf(t, tokens.bob)];
  const order = (db: Client, id: number) => db.transaction((tx) => (tx.put('shop/order', id), id), { opId: 'order' });
  t.deepEqual([await order(ada, 1), await order(await clientOf(t, tokens.ada, 1), 2)], [1, 1]);
  await t.throwsAsync(order(bob, 3), MISMATCH);
  await t.throwsAsync(bob.get('#result/ada/order'), { code: 'PERMISSION_DENIED' });
  await t.throwsAsync(bob.put('#result/ada/order', {}), { code: 'PERMISSION_DENIED' });
  t.is(await ada.count({ prefix: '#' }), 0);
  const reader = await clientOf(t, await (await cluster.admin()).addUser('reader', { read: ['shop/'] }));
  await t.throwsAsync(reader.put('#result/reader/order', {}), { code: 'PERMISSION_DENIED' });
});

test.serial("unary calls refuse another user's operation_name", async (t) => {
  const [ada, bob, root] = [tokens.ada, tokens.bob, rootToken((await readSecret(cluster.file))!)].map((token, node) => {
    const client = new UnaryClient(cluster.addresses[node]!);
    client.authenticate(token);
    t.teardown(() => client.close());
    return client;
  });
  const item = { key: 'shop/unary', value: Buffer.from('v') };
  const calls = [
    ['Increment', { key: 'shop/count', by: 1, operationName: 'unary increment' }],
    ['Put', { ...item, operationName: 'unary put' }],
    ['Resolve', { key: item.key, operationName: 'unary put' }],
    ['Delete', { key: item.key, operationName: 'unary delete' }],
    ['Commit', { items: [item], operationName: 'unary commit' }],
    ['ResolveTransaction', { operationName: 'unary commit' }],
  ] as const;
  for (const [method, fields] of calls) {
    const message = { ...fields, timeoutMs };
    await ada!.call(method, message);
    t.is(await bob!.call(method, message).catch(codeOf), 'OP_MISMATCH', method);
    await ada!.call(method, message);
    if (method.startsWith('Resolve')) await t.notThrowsAsync(root!.call(method, message), method);
  }
});

test.serial('the gateway gives each user their own Idempotency-Keys', async (t) => {
  const { url } = await startGatewayProcess(t, cluster);
  const send = async (token: string, method: string, key: string, id: string, conditions = {}, body = 'v') => {
    const headers = { ...conditions, authorization: `Bearer ${token}`, 'idempotency-key': id };
    const response = await fetch(`${url}/kv/${key}`, { method, headers, body: method === 'DELETE' ? null : body });
    const { version } = (await response.json()) as { version?: string };
    const outcome = response.ok ? (response.headers.get('idempotency-replayed') ?? 'written') : response.status;
    return { outcome, version };
  };
  const requests = [
    ['POST', 'shop/orders/', {}],
    ['PUT', 'shop/http', {}],
    ['PUT', 'shop/http', { 'if-match': '*' }],
    ['DELETE', 'shop/http', {}],
  ] as const;
  for (const [index, [method, key, conditions]] of requests.entries()) {
    const [id, versions] = [`http-${index}`, new Set<string | undefined>()];
    for (const token of [tokens.ada, tokens.bob]) {
      const duplicates = await Promise.all([1, 2, 3].map(() => send(token, method, key, id, conditions)));
      t.deepEqual(duplicates.map(({ outcome }) => outcome).sort(), ['true', 'true', 'written'], `${method} ${key}`);
      for (const { version } of duplicates) versions.add(version);
      t.like(await send(token, method, `shop/other/${key}`, id, conditions), { outcome: 422 });
      if (method !== 'DELETE') t.like(await send(token, method, key, id, conditions, 'other'), { outcome: 422 });
    }
    t.is(versions.size, 2);
    t.like(await send(tokens.ada, method, key, id, conditions), { outcome: 'true', version: [...versions][0] });
  }
  const [ada, bob] = [await clientOf(t, tokens.ada), await clientOf(t, tokens.bob)];
  t.is(await ada.count({ prefix: 'shop/orders/' }), 2);

  // The header is the first user's opId, as it is for an older gateway.
  t.like(await ada.resolve('shop/http', 'http-1'), { outcome: 'applied' });
  t.like(await ada.delete('shop/http', { opId: 'http-3' }), { receipt: { replayed: true } });
  await ada.delete('shop/http', { opId: 'earlier' });
  t.like(await send(tokens.ada, 'DELETE', 'shop/http', 'earlier'), { outcome: 'true' });

  // This is the state after the first user's record has expired: only the second user's record is left.
  await bob.delete('shop/http', { opId: `gateway-user/${createHash('sha256').update('3:bob4:late').digest('hex')}` });
  t.like(await send(tokens.bob, 'DELETE', 'shop/http', 'late'), { outcome: 'true' });
  t.like(await send(tokens.bob, 'DELETE', 'forbidden', 'denied'), { outcome: 403 });
});

test.serial("the command refuses another user's --op-id", async (t) => {
  await (await clientOf(t, tokens.ada)).increment('shop/cli', 1, { opId: 'cli' });
  const environment = { FULCRUM_URL: `fulcrum://${tokens.bob}@${cluster.addresses[0]}` };
  const command = new RunningCli('.', ['increment', 'shop/cli', '--op-id', 'cli', '--json'], undefined, environment);
  t.like(JSON.parse((await command.finished).out), { error: MISMATCH });
});

test.serial('a retry replays after the token is rotated', async (t) => {
  const ada = await clientOf(t, await (await cluster.admin()).rotateUser('ada'));
  t.like(await ada.increment('shop/increment', 1, { opId: 'increment' }), { value: 1, receipt: { replayed: true } });
});
