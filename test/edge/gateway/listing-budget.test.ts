/** Listings whose values can be converted one by one, but not together. */
import test from 'ava';
import { ServerValueCodec } from '../../../src/adapters/wire/server-value-codec.js';
import { listPrefix } from '../../../src/edge/gateway/kv-listing.js';
import type { GatewayRequest } from '../../../src/edge/gateway/http-messages.js';
import type { Client } from '../../../src/index.js';
import { WatchedCluster } from '../../sim/watch/watched-cluster.js';

/** Each value takes more than half of one budget. */
const COSTLY_VALUES = {
  objects: () => Array.from({ length: 140_000 }, () => new Map()),
  'JSON text': (times = 1) => new Array<object>(1_700 * times).fill({ ['x'.repeat(10_000)]: 1 }),
};

async function serving(
  values: Record<string, unknown>,
  isExternal = false,
): Promise<{ cluster: WatchedCluster; db: Client }> {
  const cluster = new WatchedCluster(1);
  cluster.codec = new ServerValueCodec();
  cluster.isExternal = isExternal;
  const db = await cluster.connect();
  for (const [key, value] of Object.entries(values)) await cluster.settle(db.put(key, value));
  return { cluster, db };
}

/** Follows the `Link` headers, and adds the keys of each page to `pages`. */
async function follow(db: Client, first: string, pages: string[] = []): Promise<string[]> {
  for (let query: string | undefined = first; query !== undefined;) {
    const request = { query: new URLSearchParams(query), path: '/kv/', headers: {} } as GatewayRequest;
    const { headers, body } = await listPrefix(db, '', request);
    pages.push((JSON.parse(body as string) as { items: { key: string }[] }).items.map(({ key }) => key).join(''));
    query = /\?(.+)>; rel="next"/.exec(String(headers['link']))?.[1];
  }
  return pages;
}

for (const [cost, valueOf] of Object.entries(COSTLY_VALUES)) {
  test(`a listing that exceeds the budget for ${cost} is split into pages`, async (t) => {
    const { cluster, db } = await serving({ a: 1, b: valueOf(), c: 1, d: valueOf(), e: 1 });
    t.deepEqual(await cluster.settle(follow(db, '')), ['abc', 'de']);
    t.deepEqual(await cluster.settle(follow(db, 'offset=1&reverse=true')), ['dc', 'ba']);
  });
}

test('a value that exceeds the budget by itself fails only the page that it would begin', async (t) => {
  const { cluster, db } = await serving({ a: 1, b: COSTLY_VALUES['JSON text'](2) });
  const pages: string[] = [];
  await t.throwsAsync(cluster.settle(follow(db, '', pages)), { code: 'INVALID_ARGUMENT' });
  t.deepEqual(pages, ['a']);
});

test('if the back end cannot coordinate scans, a page is split too, and a scan yields every item', async (t) => {
  const { cluster, db } = await serving({ a: COSTLY_VALUES.objects(), b: COSTLY_VALUES.objects(), c: 1 }, true);
  t.is((await cluster.settle(db.page())).items.length, 1);
  const keys: string[] = [];
  const scan = async (): Promise<void> => {
    for await (const { key } of db.scan()) keys.push(key);
  };
  await cluster.settle(scan());
  t.deepEqual(keys, ['a', 'b', 'c']);
});
