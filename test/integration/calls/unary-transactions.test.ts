/** Transactions on real nodes through unary gRPC, through a load balancer, and as users with few permissions. */
import type { ServiceError } from '@grpc/grpc-js';
import test from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { requestTypeOf, textFieldsIn } from '../../../src/adapters/grpc/grpc-services.js';
import { messageProblem } from '../../../src/adapters/grpc/message-check.js';
import { connect, type Client } from '../../../src/index.js';
import { until } from '../../until.js';
import { ownPorts, RunningCli, workFolder } from '../cli/run-cli.js';
import { codeOf, UnaryClient } from './unary-client.js';

interface Committed {
  readonly operationId: string;
}

const timeoutMs = 30_000;
let cluster: LocalCluster;
let db: Client;
let nodes: UnaryClient[];

const put = (key: string, value: unknown) => ({ key, value: Buffer.from(JSON.stringify(value)), encoding: 'JSON' });
const call = <T>(method: string, message: object, node = 0) => nodes[node]!.call<T>(method, { ...message, timeoutMs });
const valuesOf = async (...keys: string[]) => (await db.snapshot(keys)).map(({ value }) => value);

test.before(async () => {
  cluster = await startCluster();
  db = await cluster.connect({ timeoutMs });
  nodes = cluster.addresses.map((address) => new UnaryClient(address));
});

test.after.always(async () => {
  for (const node of nodes) node.close();
  await cluster.stop();
});

test.serial('Commit checks the versions from Snapshot, and a failed check names its key', async (t) => {
  await call('Commit', { items: [put('größe', { n: 1 }), { key: 'empty', value: Buffer.alloc(0), ttlMs: 600_000 }] });
  const request = { keys: ['größe', 'none', 'empty'], acceptEncoding: 'JSON' };
  const { items } = await call<{ items: { version: string; expiresAtMs: number }[] }>('Snapshot', request, 1);
  t.like(items, [put('größe', { n: 1 }), { key: 'none', found: false }, { found: true, encoding: 'BYTES' }]);
  t.true(items[2]!.expiresAtMs > Date.now());
  const change = { ...put('größe', 2), ifVersion: items[0]!.version };
  await call('Commit', { items: [change, { key: 'empty', delete: true }, { key: 'none', ifAbsent: true }] });
  const error: ServiceError = await t.throwsAsync(call('Commit', { items: [change, put('a', 1)] }), {
    message: /"größe"/,
  });
  t.is(codeOf(error), 'CONDITION_FAILED');
  t.deepEqual(error.metadata.get('fulcrum-key'), [encodeURIComponent('größe')]);
  const [operationId] = error.metadata.get('fulcrum-operation-id');
  t.like(await call('ResolveTransaction', { operationId }, 2), { outcome: 'NOT_APPLIED' });
  t.deepEqual(await valuesOf('größe', 'empty', 'a'), [2, undefined, undefined]);
});

test.serial('a commit that is retried on other nodes applies once, by id or by name', async (t) => {
  for (const operationName of ['', 'once']) {
    const items = [put('x', 1), put('y', 1)];
    const { operationId } = await call<Committed>('Commit', { items, operationName });
    const identity = operationName === '' ? { operationId } : { operationName };
    await db.put('x', 'later');
    for (const node of [1, 2])
      t.like(await call('Commit', { items, ...identity }, node), { receipt: { replayed: true } });
    t.like(await call('ResolveTransaction', identity, 1), { outcome: 'APPLIED' });
    t.is(codeOf(await t.throwsAsync(call('Commit', { items: [put('x', 2)], ...identity }))), 'OP_MISMATCH');
    t.deepEqual(await valuesOf('x', 'y'), ['later', 1]);
    t.is(operationId === '', operationName !== '', 'a named commit has no id, which would resolve as not applied');
  }
  t.like(await call('ResolveTransaction', { operationName: 'late' }), { outcome: 'NOT_APPLIED' });
  await t.throwsAsync(call('Commit', { items: [put('late', 1)], operationName: 'late' }));
  t.deepEqual(await valuesOf('late'), [undefined]);
});

test.serial('Commit increments and keeps an expiry, and a refused increment names its key and reason', async (t) => {
  await db.put('hold', 'old', { ttlMs: 600_000 });
  const { expiresAtMs } = await db.get('hold');
  const items = [
    { key: 'sold', increment: {}, ttlMs: 600_000 },
    { key: 'left', increment: { by: -2, min: -2 } },
    { ...put('hold', 'new'), keepExpiry: true },
  ];
  const counters = async (node: number) =>
    (await call<{ counters: unknown }>('Commit', { items, operationName: 'sale' }, node)).counters;
  t.deepEqual(await counters(0), [
    { key: 'left', value: -2 },
    { key: 'sold', value: 1 },
  ]);
  t.deepEqual(await counters(1), []);
  for (const [item, code, reason] of [
    [items[1]!, 'CONDITION_FAILED', 'below-min'],
    [{ key: 'hold', increment: {} }, 'INVALID_ARGUMENT', 'not-integer'],
  ] as const)
    for (const node of [0, 1, 2]) {
      const error: ServiceError = await t.throwsAsync(
        call('Commit', { items: [items[0], item], operationName: reason }, node),
      );
      t.like(error.metadata.getMap(), { 'fulcrum-code': code, 'fulcrum-key': item.key, 'fulcrum-increment': reason });
      t.is(error.metadata.getMap()['fulcrum-replayed'], node === 0 ? undefined : 'true');
    }
  const [hold, sold] = await db.snapshot(['hold', 'sold']);
  t.like([hold, sold], [{ value: 'new', expiresAtMs }, { value: 1 }]);
  t.not(sold.expiresAtMs, undefined);
});

test.serial('invalid requests are refused with the reason, and write nothing', async (t) => {
  const { operationId } = await call<Committed>('Put', put('single', 1));
  const withItem = (item: object) => ({ items: [put('valid', 1), item] });
  for (const [method, request, message] of [
    ['Commit', {}, /1 to 100 items/],
    ['Commit', withItem({ key: 'k' }), /"k".*set a condition/],
    ['Commit', withItem({ key: 'k', ifVersion: '' }), /not a version/],
    ['Commit', withItem({ ...put('k', 1), value: Buffer.from('{') }), /"k".*JSON/],
    ['Commit', { items: ['k', 'valid'].map((key) => ({ key, value: Buffer.alloc(600_000) })) }, /bytes together/],
    ['Commit', withItem({ key: 'k', increment: { min: 1, max: 0 } }), /"k".*must not exceed max/],
    ['Commit', withItem({ key: 'k', increment: { by: 2 ** 60 } }), /"k".*by must be/],
    ['Commit', withItem({ key: 'k', increment: {}, ttlMs: 2 ** 60 }), /100 years/],
    ['Commit', withItem({ key: 'k', increment: {}, keepExpiry: true }), /keep_expiry needs a value/],
    ['Commit', withItem({ ...put('k', 1), increment: {} }), /contradicts/],
    ['Commit', withItem({ ...put('k', 1), keepExpiry: true, ttlMs: 1 }), /contradict/],
    ['Commit', withItem(put('valid', 2)), /repeated/],
    ['Commit', withItem(put('\0users', 2)), /reserved/],
    ['Snapshot', { keys: Array.from({ length: 101 }, (_, at) => `k${at}`) }, /1 to 100 keys/],
    ['ResolveTransaction', {}, /exactly one/],
    ['ResolveTransaction', { operationId }, /not issued for a transaction/],
  ] as const)
    t.is(codeOf(await t.throwsAsync(call(method, request), { message })), 'INVALID_ARGUMENT');
  t.deepEqual(await valuesOf('valid'), [undefined]);
  t.regex(
    messageProblem(Buffer.from('0a030a01ff', 'hex'), textFieldsIn(requestTypeOf('/fulcrum.v1.Kv/Commit')))!,
    /not UTF-8/,
  );
});

test.serial('transactions work through a load balancer', async (t) => {
  const address = `127.0.0.1:${(await ownPorts())[1]}`;
  const balancer = new RunningCli(await workFolder(t), [
    'balance',
    '--cluster',
    cluster.file,
    '--port',
    address.split(':')[1]!,
  ]);
  t.teardown(async () => {
    balancer.child.kill();
    await balancer.finished;
  });
  await until(() => (balancer.out + balancer.err).includes(address));
  await using client = await connect({ nodes: [address], discover: false, timeoutMs });
  for (let n = 0; n < 10; n += 1) {
    await client.atomic().put(`via/${n}`, n).put('via/last', n).commit();
    t.like(await client.snapshot([`via/${n}`, 'via/last']), [{ value: n }, { value: n }]);
  }
});

test.serial('a transaction needs a permission for each of its keys', async (t) => {
  const admin = await cluster.admin();
  const adaToken = await admin.addUser('ada', { read: ['price/'], write: ['cart/'] });
  const token = await admin.addUser('reader', { read: ['price/'] });
  for (const node of nodes) {
    await until(
      async () =>
        codeOf(await node.call('Snapshot', { keys: ['x'] }).catch((error: unknown) => error)) === 'UNAUTHENTICATED',
    );
    node.authenticate(token);
    await until(() => node.get('price/1').then(Boolean, () => false));
  }
  await using ada = await connect({ nodes: cluster.addresses, token: adaToken, timeoutMs });
  await using reader = await connect({ nodes: cluster.addresses, token, timeoutMs });
  const denied = (promise: Promise<unknown>, message: RegExp) =>
    t.throwsAsync(promise, { code: 'PERMISSION_DENIED', message });

  await ada.atomic().check('price/1', 'absent').check('cart/1', 'absent').put('cart/1', 1).commit({ opId: 'cart' });
  t.like(await ada.resolveTransaction('cart'), { outcome: 'applied' });
  await denied(ada.atomic().put('cart/1', 2).delete('price/1').commit(), /no write permission on "price\/"/);
  await denied(ada.atomic().put('cart/1', 2).check('secret/1', 'absent').commit(), /no read permission on "secret\/"/);
  await denied(ada.snapshot(['price/1', 'cart/1']), /no read permission on "cart\/"/);

  t.like(await reader.snapshot(['price/1', 'price/2']), [{ found: false }, { found: false }]);
  await reader.atomic().check('price/1', 'absent').commit();
  await denied(reader.atomic().check('price/1', 'absent').commit({ opId: 'next' }), /no write permission/);
  await denied(reader.resolveTransaction('next'), /no write permission/);
  t.is(codeOf(await t.throwsAsync(call('Commit', { items: [put('price/1', 0)] }))), 'PERMISSION_DENIED');
  nodes[0]!.authenticate(adaToken);
  for (const key of ['cart/1', 'price/1'])
    t.is(codeOf(await t.throwsAsync(call('Commit', { items: [{ key, increment: {} }] }))), 'PERMISSION_DENIED');
  t.deepEqual(await valuesOf('cart/1', 'price/1'), [1, undefined]);
});
