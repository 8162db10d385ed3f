/** No interface reports the outcome of another user's write that has the same idempotency key. */
import test, { type ExecutionContext } from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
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
  test.serial(`${call} and its resolution refuse another user's opId, and replay the user's own`, async (t) => {
    const key = `shop/${call}`;
    const resolve = (db: Client) =>
      call === 'commit' || call === 'transaction' ? db.resolveTransaction(call) : db.resolve(key, call);
    const first = await clientOf(t, tokens.ada);
    await write(first, key, call);
    const { version } = await first.get(key);
    for (const node of cluster.addresses.keys()) {
      const [ada, bob] = [await clientOf(t, tokens.ada, node), await clientOf(t, tokens.bob, node)];
      await t.throwsAsync(write(bob, key, call), { ...MISMATCH, message: /another user/ });
      await t.throwsAsync(resolve(bob), MISMATCH);
      await write(ada, key, call);
      t.like(await resolve(ada), { outcome: 'applied' });
    }
    t.like(await first.get(key), { version });
  });
}

test.serial("unary calls refuse another user's operation_name", async (t) => {
  const [ada, bob] = [tokens.ada, tokens.bob].map((token, node) => {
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
  }
});

test.serial("the gateway refuses another user's Idempotency-Key", async (t) => {
  const { url } = await startGatewayProcess(t, cluster);
  const requests = [
    ['POST', 'shop/orders/', {}],
    ['PUT', 'shop/http', {}],
    ['PUT', 'shop/http', { 'if-match': '*' }],
    ['DELETE', 'shop/http', {}],
  ] as const;
  for (const [index, [method, key, conditions]] of requests.entries()) {
    const outcomes = [];
    for (const token of [tokens.ada, tokens.bob, tokens.ada]) {
      const headers = { ...conditions, authorization: `Bearer ${token}`, 'idempotency-key': `http-${index}` };
      const response = await fetch(`${url}/kv/${key}`, { method, headers, body: method === 'DELETE' ? null : 'v' });
      await response.text();
      outcomes.push(response.ok ? (response.headers.get('idempotency-replayed') ?? 'written') : response.status);
    }
    t.deepEqual(outcomes, ['written', 422, 'true'], `${method} ${key}`);
  }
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
