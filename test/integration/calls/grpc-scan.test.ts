/** The unary Scan call, used with a plain gRPC client on five nodes, none of which holds every key. */
import { status, type ServiceError } from '@grpc/grpc-js';
import test from 'ava';
import type { LocalCluster } from '../../../cluster/index.js';
import type { Client } from '../../../src/index.js';
import { sharedCluster } from '../shared-cluster.js';
import { until } from '../../until.js';
import { putAll, untilAnswered } from './client-helpers.js';
import { codeOf, UnaryClient } from './unary-client.js';

interface Item {
  readonly key: string;
  readonly value: Buffer;
  readonly encoding: string;
  readonly version: string;
  readonly expiresAtMs: number;
  readonly receipt: object | null;
}

interface Reply {
  readonly items: readonly Item[];
  readonly more: boolean;
  readonly through: string;
}

const KEYS = Array.from({ length: 230 }, (_, index) => `key/${String(index).padStart(3, '0')}`);

let cluster: LocalCluster;
let sdk: Client;
let nodes: UnaryClient[];
test.before(async () => {
  cluster = await sharedCluster({ nodes: 5 });
  sdk = await cluster.connect({ timeoutMs: 30_000 });
  nodes = cluster.addresses.map((address) => new UnaryClient(address));
  await putAll(
    sdk,
    ['key', ...KEYS, 'key0'].map((key) => ({ key, value: { key } })),
  );
});
test.after.always(() => nodes.forEach((node) => node.close()));

const scan = (request: object, node = nodes[0]!): Promise<Reply> =>
  node.call('Scan', { timeoutMs: 20_000, ...request });

/** Repeats a page that fails because a node on a busy machine briefly suspects a peer. */
const pageOf = (request: object, node?: UnaryClient): Promise<Reply> =>
  until(() =>
    scan(request, node).catch((error: unknown) => {
      if (codeOf(error) !== 'UNAVAILABLE') throw error;
      return undefined;
    }),
  );

/** Reads all pages, each from the next node. */
async function pagesOf(request: object, from = nodes): Promise<(readonly Item[])[]> {
  const pages: (readonly Item[])[] = [];
  for (let [after, more] = ['', true]; more;) {
    const reply = await pageOf({ ...request, after }, from[pages.length % from.length]);
    pages.push(reply.items);
    ({ through: after, more } = reply);
  }
  return pages;
}

const itemsOf = async (request: object, from = nodes): Promise<Item[]> => (await pagesOf(request, from)).flat();
const keysOf = async (request: object, from = nodes): Promise<string[]> =>
  (await itemsOf(request, from)).map(({ key }) => key);

test.serial('pages from any node cover the range once, in either direction', async (t) => {
  t.deepEqual(await keysOf({}), ['key', ...KEYS, 'key0']);
  t.deepEqual(await keysOf({ prefix: 'key/', reverse: true, limit: 17 }), KEYS.toReversed());
  const bounded = { prefix: 'key/1', from: 'key/0', to: 'key/150', limit: 7 };
  t.deepEqual(await keysOf(bounded), KEYS.slice(100, 150));
  t.deepEqual(await keysOf({ ...bounded, reverse: true }), KEYS.slice(100, 150).toReversed());
  t.true((await pagesOf(bounded)).every((page) => page.length <= 7));
  t.deepEqual(await scan({ prefix: 'none/' }), { items: [], more: false, through: '' });
  t.deepEqual(await scan({ from: 'b', to: 'a' }), { items: [], more: false, through: '' });
});

test.serial('an item has the value, version, expiry time and receipt of a Get', async (t) => {
  await untilAnswered(() => sdk.put('item/bytes', Buffer.from('raw'), { ttlMs: 3_600_000, level: 'ALL' }));
  await sdk.put('item/deleted', 1);
  await sdk.delete('item/deleted');
  await untilAnswered(() => sdk.put('item/object', { count: 2 }, { level: 'ALL' }));
  const [bytes, object] = await Promise.all([sdk.get('item/bytes'), sdk.get('item/object')]);
  const receipt = { operation: 'get', level: 'ALL', guarantee: 'LINEARIZABLE', acks: 3 };
  const items = await itemsOf({ prefix: 'item/', acceptEncoding: 'JSON', level: 'ALL' });
  t.is(items.length, 2);
  t.like(items[0], {
    value: Buffer.from('raw'),
    encoding: 'BYTES',
    version: bytes.version,
    expiresAtMs: bytes.expiresAtMs,
    receipt,
  });
  t.like(items[1], {
    value: Buffer.from('{"count":2}'),
    encoding: 'JSON',
    version: object.version,
    expiresAtMs: 0,
    receipt,
  });
  const [stored] = await itemsOf({ prefix: 'item/object' });
  t.like(stored, { encoding: 'MSGPACK', value: (await nodes[0]!.get('item/object')).value });
  t.deepEqual(
    (await itemsOf({ prefix: 'item/', keysOnly: true })).map(({ key, value, version }) => [key, value.length, version]),
    [
      ['item/bytes', 0, ''],
      ['item/object', 0, ''],
    ],
  );
});

test.serial(
  'replies fit the default gRPC message limit, also if JSON is much larger than the stored values',
  async (t) => {
    // Each of these characters takes one byte in the store and six in JSON.
    const text = '\u0001'.repeat(200_000);
    const keys = [0, 1, 2, 3, 4].map((index) => `wide/${index}`);
    await putAll(
      sdk,
      keys.map((key) => ({ key, value: text })),
    );
    const items = await itemsOf({ prefix: 'wide/', acceptEncoding: 'JSON' });
    t.deepEqual(
      items.map(({ key }) => key),
      keys,
    );
    t.true(items.every(({ value }) => JSON.parse(value.toString()) === text));
  },
);

test.serial(
  'a value that cannot be converted to JSON ends the page before it, and the error names its key',
  async (t) => {
    await putAll(sdk, [
      { key: 'odd/a', value: 1 },
      { key: 'odd/b', value: '\u0001'.repeat(700_000) },
      { key: 'odd/c', value: 3 },
    ]);
    const request = { prefix: 'odd/', acceptEncoding: 'JSON' };
    t.like(await scan(request), { items: [{ key: 'odd/a' }], more: true, through: 'odd/a' });
    const error = await t.throwsAsync(scan({ ...request, after: 'odd/a' }), { message: /stopped at "odd\/b"/ });
    t.is(codeOf(error), 'INVALID_ARGUMENT');
    t.like(await scan({ ...request, after: 'odd/b' }), { items: [{ key: 'odd/c' }] });
  },
);

test.serial('invalid requests fail with INVALID_ARGUMENT', async (t) => {
  const long = 'k'.repeat(1_026);
  const wrong = { limit: 1_001, level: 9, acceptEncoding: 9, prefix: long, from: long, to: long, after: long };
  for (const [field, value] of Object.entries(wrong))
    t.is((await t.throwsAsync<ServiceError>(scan({ [field]: value }))).code, status.INVALID_ARGUMENT, field);
});

test.serial('with a node down, QUORUM returns every key and ALL fails', async (t) => {
  await cluster.kill('n5');
  t.deepEqual(await keysOf({ prefix: 'key/' }, nodes.slice(0, 4)), KEYS);
  t.is(codeOf(await t.throwsAsync(scan({ prefix: 'key/', level: 'ALL' }))), 'UNAVAILABLE');
});

test.serial('a user gets only the keys of readable prefixes, and a caller without a token gets none', async (t) => {
  // The first user needs every node.
  await cluster.restart('n5');
  const token = await (await cluster.admin()).addUser('ada', { read: ['key/01', 'key/22'], write: ['key/1'] });
  await until(async () => (await scan({}).then(() => 'ok', codeOf)) === 'UNAUTHENTICATED');
  nodes[0]!.authenticate(token);
  const readable = [...KEYS.slice(10, 20), ...KEYS.slice(220)];
  t.deepEqual(await keysOf({ limit: 4 }, nodes.slice(0, 1)), readable);
  t.deepEqual(await keysOf({ reverse: true, keysOnly: true }, nodes.slice(0, 1)), readable.toReversed());
  t.deepEqual(await keysOf({ prefix: 'key/1' }, nodes.slice(0, 1)), []);
});
