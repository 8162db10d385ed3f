/**
 * The unary client here handles values with JSON.parse and JSON.stringify only, as a client in another language would.
 */
import test from 'ava';
import type { Client } from '../../../src/index.js';
import { sharedCluster } from '../shared-cluster.js';
import { codeOf, UnaryClient } from './unary-client.js';

interface Reply {
  readonly found: boolean;
  readonly value: Buffer;
  readonly encoding: string;
  readonly operationId: string;
  readonly receipt: { readonly version: string };
}

let sdk: Client;
let grpc: UnaryClient;
let otherNode: UnaryClient;
test.before(async () => {
  const cluster = await sharedCluster();
  sdk = await cluster.connect();
  grpc = new UnaryClient(cluster.nodes[0]!.address);
  otherNode = new UnaryClient(cluster.nodes[1]!.address);
});
test.after.always(async () => {
  grpc.close();
  otherNode.close();
  await sdk.close();
});

const get = (key: string, fields: object = {}): Promise<Reply> =>
  grpc.call('Get', { key, acceptEncoding: 'JSON', ...fields });
const put = (key: string, value: string | Buffer, fields: object = {}, client = grpc): Promise<Reply> =>
  client.call('Put', { key, value: Buffer.from(value), encoding: 'JSON', ...fields });

test.serial('values travel in both directions between the SDK and a JSON client', async (t) => {
  const plain = [{ name: 'Grüße 😀', lines: [{ n: 64 }, { n: -1.5 }], empty: {} }, [], 'text', 100, false, null];
  const pairs: (readonly [unknown, unknown])[] = [
    ...plain.map((value) => [value, value] as const),
    [
      { at: new Date(5), id: 2n ** 64n },
      { at: { $date: '1970-01-01T00:00:00.005Z' }, id: { $bigint: '18446744073709551616' } },
    ],
    [new Map([[1, new Set([2])]]), { $map: [[1, { $set: [2] }]] }],
    [{ $set: 1 }, { $object: { $set: 1 } }],
    [Object.assign(new Error('x', { cause: 1 }), { code: 'E1' }), { $error: ['Error', 'x', 1, { code: 'E1' }] }],
  ];
  for (const [value, json] of pairs) {
    await sdk.put('json/out', value);
    const reply = await get('json/out');
    t.deepEqual([reply.encoding, JSON.parse(reply.value.toString())], ['JSON', json]);
    await put('json/in', JSON.stringify(json));
    t.deepEqual((await sdk.get('json/in')).value, value);
  }
});

test.serial('bytes, absent keys, unchanged values and reads without accept_encoding are not converted', async (t) => {
  await sdk.put('json/bytes', Buffer.of(255));
  t.like(await get('json/bytes'), { encoding: 'BYTES', value: Buffer.of(255) });
  t.false((await get('json/absent')).found);
  const { receipt } = await put('json/true', 'true');
  t.like(await get('json/true', { knownVersion: receipt.version }), { found: true, unchanged: true });
  t.like(await grpc.get('json/true'), { encoding: 'MSGPACK', value: Buffer.of(0xc3) });
});

test.serial('a JSON put that is retried on another node is applied once', async (t) => {
  const { operationId, receipt } = await put('json/once', '{"a":{"b":1}}', { ifAbsent: true });
  const again = await put('json/once', '{"a":{"b":1}}', { ifAbsent: true, operationId }, otherNode);
  t.like(again.receipt, { version: receipt.version, replayed: true });
});

test.serial('JSON that cannot be stored unchanged is refused, and the old value stays', async (t) => {
  await put('json/kept', '1');
  for (const [json, message] of [
    ['{"a":', /not JSON/],
    ['', /not JSON/],
    [Buffer.of(0x22, 0xff, 0x22), /not UTF-8/],
    ['9007199254740993', /\$bigint/],
    ['{"__proto__":1}', /__proto__/],
    ['{"$error":["E","m",null,1]}', /fields as an object/],
    ['['.repeat(300) + ']'.repeat(300), /nested/],
    [`"${'x'.repeat(1_048_577)}"`, /at most 1048576 bytes/],
  ] as const) {
    t.is(codeOf(await t.throwsAsync(put('json/kept', json), { message })), 'INVALID_ARGUMENT');
  }
  t.is((await sdk.get('json/kept')).value, 1);
});

test.serial('a value that cannot be returned as JSON fails that read only', async (t) => {
  await put('json/damaged', Buffer.of(0xd9, 0x20), { encoding: 'MSGPACK' });
  await sdk.put('json/large', '\0'.repeat(700_000));
  for (const key of ['json/damaged', 'json/large']) {
    t.is(codeOf(await t.throwsAsync(get(key), { message: /without accept_encoding/ })), 'INVALID_ARGUMENT');
    t.like(await grpc.get(key), { found: true });
  }
  await t.throwsAsync(get('json/large', { acceptEncoding: 7 }), { message: /not an encoding/ });
});
