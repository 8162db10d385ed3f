/** A node authenticates a call, counts its items and checks permissions before it parses or converts them. */
import { status, type ServiceError } from '@grpc/grpc-js';
import test, { type ExecutionContext } from 'ava';
import { ADMIN_SERVICE, CHAOS_SERVICE, KV_SERVICE } from '../../../src/adapters/grpc/grpc-services.js';
import type { GrpcServerOptions } from '../../../src/adapters/grpc/grpc-server.js';
import { decodeClientFrame, encodeRequests } from '../../../src/adapters/wire/pipe-frames.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { makeOperation } from '../../../src/core/register/operation.js';
import { transactionOf } from '../../../src/core/register/transaction.js';
import { NO_VERSION } from '../../../src/core/register/version.js';
import type { ValueReply } from '../../../src/core/requests/request.js';
import { snapshotReply } from '../../../src/core/transaction/transaction-replies.js';
import { RECEIPT } from '../../core/receipts.js';
import { UnaryClient } from '../../integration/calls/unary-client.js';
import { createRegistry, hash, known } from '../../node/users/user-registry-fixture.js';
import { PROCESS, RawClient, startWire } from '../transport-harness.js';
import { storedList } from '../wire/expanding-values.js';

const PATHS = [KV_SERVICE, ADMIN_SERVICE, CHAOS_SERVICE]
  .flatMap((service) => Object.values(service))
  .filter(({ requestStream }) => !requestStream)
  .map(({ path }) => path);
const ADA = { name: 'ada', read: [''], write: ['w/'], admin: [], token: hash('ada:secret') };
/** Field 1 without content, half a million times. */
const EMPTY_ITEMS = Buffer.alloc(2 ** 20, '0a00', 'hex');

async function serve(t: ExecutionContext, options: Partial<GrpcServerOptions> = {}) {
  const { server, kv } = await startWire({ linkProblem: () => Promise.resolve(undefined), ...options });
  const [raw, client] = [new RawClient(server.address), new UnaryClient(server.address)];
  t.teardown(async () => {
    raw.close();
    client.close();
    await server.stop();
  });
  const refusalOf = async (path: string, message: Buffer) => (await raw.unary(path, message)) as ServiceError;
  return { kv, client, refusalOf };
}

function json(key: string, text: string): object {
  return { key, value: Buffer.from(text), encoding: 'JSON' };
}

test('every method refuses an unknown caller before it parses the message', async (t) => {
  const { refusalOf } = await serve(t, { access: createRegistry({ known: known(ADA) }) });
  for (const path of PATHS)
    t.is((await refusalOf(path, Buffer.from('0aff', 'hex'))).code, status.UNAUTHENTICATED, path);
});

test('every method stops parsing a message with too many fields', async (t) => {
  const { refusalOf } = await serve(t);
  for (const path of PATHS) {
    const { code, details } = await refusalOf(path, EMPTY_ITEMS);
    t.is(code, status.INVALID_ARGUMENT, path);
    t.regex(details, /more than 10000 fields/, path);
  }
});

test('items are counted also inside a field that has the wrong wire type', async (t) => {
  const { refusalOf } = await serve(t);
  // The parser reads the length of field 2 as timeout_ms, and its content as items.
  const message = Buffer.concat([Buffer.from('12808040', 'hex'), EMPTY_ITEMS]);
  t.regex((await refusalOf(KV_SERVICE['Commit']!.path, message)).details, /more than 10000 fields/);
});

test('an oversized health check is refused, instead of being repeated in the error', async (t) => {
  const { refusalOf } = await serve(t);
  const longName = Buffer.concat([Buffer.from('0a8010', 'hex'), Buffer.alloc(2_048, 's')]);
  t.is((await refusalOf('/grpc.health.v1.Health/Check', longName)).code, status.RESOURCE_EXHAUSTED);
});

test('a frame is refused at the item count of an oversized transaction', (t) => {
  const frameOf = (count: number): Buffer => {
    const items = Array.from({ length: count }, (_, at) => ({ key: `k${at}`, expect: null, write: null }));
    const operation = makeOperation({ ...PROCESS, time: 1, sub: 0 }, 'consensus', transactionOf('snapshot', items));
    const request = { kind: 'mutate', key: 'k', level: null, idempotencyKey: null, timeoutMs: 1, operation } as const;
    return Buffer.from(encodeRequests([{ id: 1, request }]));
  };
  t.is(decodeClientFrame(frameOf(100)).kind, 'requests');
  t.throws(() => decodeClientFrame(frameOf(101)), { message: /at most 100 keys/ });
});

test('no value is converted unless the user has the permissions for every key', async (t) => {
  const { client, kv } = await serve(t, { access: createRegistry({ known: known(ADA) }) });
  client.authenticate('ada:secret');
  const [denied, converted] = [{ code: status.PERMISSION_DENIED }, { message: /it is not JSON/ }];
  await t.throwsAsync(client.call('Put', json('r/1', '{')), denied);
  await t.throwsAsync(client.call('Put', json('w/1', '{')), converted);
  await t.throwsAsync(client.call('Commit', { items: [json('w/1', '{'), { key: 'r/1', delete: true }] }), denied);
  await t.throwsAsync(client.call('Commit', { items: [json('w/1', '{'), { key: 'r/1', ifAbsent: true }] }), converted);
  t.deepEqual(kv.asked, []);
});

test('the values of a Commit share one budget', async (t) => {
  const { client } = await serve(t);
  const pattern = JSON.stringify({ $regexp: ['a'.repeat(24_000), 'v'] });
  await client.call('Commit', { items: [json('a', pattern), json('b', '1')] });
  const items = [json('a', pattern), json('b', pattern)];
  await t.throwsAsync(client.call('Commit', { items }), { code: status.INVALID_ARGUMENT, message: /Unicode classes/ });
});

test('the values of a reply share one budget: a Scan ends its page, and a Snapshot fails', async (t) => {
  const { client, kv } = await serve(t);
  const value = storedList('80', 150_000);
  const stored = { value, encoding: 'msgpack', version: NO_VERSION, accepted: NO_BALLOT } as const;
  for (const key of ['a', 'b']) kv.stored.set(key, stored);
  t.like(await client.call('Scan', { acceptEncoding: 'JSON' }), { more: true, through: 'a' });

  const timing = { receipt: RECEIPT, serverMicros: 1 };
  const read: ValueReply = { kind: 'value', ...stored, ...timing };
  kv.override = snapshotReply({ values: new Map(['a', 'b'].map((key) => [key, read])), ...timing });
  await client.call('Snapshot', { keys: ['b'], acceptEncoding: 'JSON' });
  await t.throwsAsync(client.call('Snapshot', { keys: ['a', 'b'], acceptEncoding: 'JSON' }), {
    code: status.INVALID_ARGUMENT,
    message: /failed at "b".*too many objects/,
  });
});
