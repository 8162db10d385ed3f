/** Runs the bulk and watch cases as a user whose permissions cover only some prefixes. */
import test from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { connect } from '../../../src/index.js';
import { bulkCalls } from './bulk.js';
import type { Connect } from './cases.js';
import { keyWatchCalls } from './key-watches.js';

const WRITABLE = ['bulk/', 'watched/', 'shop/carts/'];
let cluster: LocalCluster;
let token: string;

test.before(async () => {
  cluster = await startCluster({ nodes: 1 });
  token = await (await cluster.admin()).addUser('ada', { read: [...WRITABLE, 'shop/prices'], write: WRITABLE });
});
test.after.always(() => cluster.stop());

const asUser: Connect = async (t, options) => {
  const client = await connect({ nodes: cluster.addresses, token, ...options });
  t.teardown(() => client.close());
  return client;
};

for (const [title, run] of Object.entries({ ...bulkCalls, ...keyWatchCalls }))
  test.serial(title, (t) => run(t, asUser));

test.serial('deletePrefix skips unreadable keys, and fails at a key that the user may only read', async (t) => {
  const [root, ada] = [await cluster.connect(), await asUser(t)];
  for (const key of ['shop/accounts', 'shop/carts/1', 'shop/prices']) await root.put(key, 1);
  t.is(await ada.count({ prefix: 'shop/' }), 2);
  const denied = { code: 'PERMISSION_DENIED' };
  t.like(await t.throwsAsync(ada.deletePrefix('shop/'), { ...denied, message: /after 1 key;/ }), { definite: false });
  t.like(await t.throwsAsync(ada.deletePrefix('shop/'), denied), { definite: true });
  t.deepEqual((await root.pageKeys({ prefix: 'shop/' })).keys, ['shop/accounts', 'shop/prices']);
  await t.throwsAsync(ada.watch({ key: 'shop/accounts' }).next(), denied);
});
