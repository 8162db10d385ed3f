/** Scans whose pages the client builds itself, as on Cassandra. */
import test from 'ava';
import type { Page, PageOptions } from '../../../src/client/scan/scan-options.js';
import { fails } from '../client-fixture.js';
import { errorReply } from '../fake-cluster.js';
import { keysOf, scannable, type Scannable } from './scan-cluster.js';

const inBytes = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));
const NUMBERS = Array.from({ length: 300 }, (_, index) => `k${String(index).padStart(3, '0')}`);
const ODD = ['\u{1f600}', '\ufffd', 'é', 'a', 'ab', '\u{10000}', 'a\u{1f600}', 'a\uffff', '\ud7ff', '\ue000'];
const KEYS = [...NUMBERS, ...ODD].sort(inBytes);

function keysIn({ items }: Page): string[] {
  return items.map(({ key }) => key);
}

/** Fetches pages until there is no next cursor. */
async function pages({ client, done }: Scannable, options: PageOptions): Promise<Page[]> {
  const all: Page[] = [];
  for (let cursor: string | undefined; ;) {
    const page = await done(client.page({ ...options, cursor }));
    all.push(page);
    cursor = page.pagination.nextCursor;
    if (page.pagination.hasMore !== (cursor !== undefined)) throw new Error('hasMore disagrees with nextCursor');
    if (cursor === undefined) return all;
  }
}

test('a scan returns every key once with its value, in byte order', async (t) => {
  const { client, done } = await scannable(KEYS);
  t.deepEqual(await done(keysOf(client.scan())), KEYS);
  t.deepEqual(await done(keysOf(client.scan({ reverse: true }))), [...KEYS].reverse());
  const [item] = (await done(client.page({ limit: 1 }))).items;
  t.like(item, { key: KEYS[0], receipt: { guarantee: 'linearizable', level: 'QUORUM' } });
  t.is(Buffer.from(item!.value as Uint8Array).toString(), KEYS[0]!);
  t.is(typeof item!.version, 'string');
});

test('prefix, from, to and limit combine in both directions', async (t) => {
  const { client, done } = await scannable(KEYS);
  const wanted = NUMBERS.filter((key) => key >= 'k105' && key < 'k115');
  const range = { prefix: 'k1', from: 'k105', to: 'k115' };
  t.deepEqual(await done(keysOf(client.scan(range))), wanted);
  t.deepEqual(await done(keysOf(client.scan({ ...range, reverse: true }))), [...wanted].reverse());
  t.deepEqual(await done(keysOf(client.scan({ ...range, limit: 3 }))), wanted.slice(0, 3));
  t.deepEqual(await done(keysOf(client.scan({ prefix: 'k29', from: 'k3' }))), []);
  t.deepEqual(await done(keysOf(client.scan({ prefix: 'a' }))), ['a', 'ab', 'a\uffff', 'a\u{1f600}']);
  t.deepEqual(await done(keysOf(client.scan({ limit: 290 }))), KEYS.slice(0, 290));
});

for (const limit of [1, 7, 50, 310, 1000]) {
  for (const reverse of [false, true]) {
    test(`pages of ${limit} hold every key once${reverse ? ', backwards' : ''}`, async (t) => {
      const all = await pages(await scannable(KEYS), { limit, reverse });
      t.deepEqual(all.flatMap(keysIn), reverse ? [...KEYS].reverse() : KEYS);
      t.true(all.every(({ items }) => items.length <= limit));
      t.is(all.length, Math.ceil(KEYS.length / limit), 'no page is empty if nothing was deleted');
    });
  }
}

test('a page holds 50 items by default', async (t) => {
  const { client, done } = await scannable(KEYS);
  t.is((await done(client.page())).items.length, 50);
});

test('a page is limited to 1 MiB but holds at least one item', async (t) => {
  const here = await scannable();
  for (const key of ['a', 'b', 'c', 'd']) here.contents.put(key, new Uint8Array(400_000));
  here.contents.put('big', new Uint8Array(1024 * 1024));
  const all = await pages(here, {});
  t.deepEqual(all.map(keysIn), [['a', 'b'], ['big'], ['c', 'd']]);
});

test('a page of deleted keys ends empty after 10,000 records and has a cursor', async (t) => {
  const here = await scannable(['a', 'z']);
  for (let i = 0; i < 25_000; i += 1) here.contents.delete(`m${String(i).padStart(6, '0')}`);
  const all = await pages(here, {});
  t.true(all.length > 1);
  t.true(all.some(({ items, pagination }) => items.length === 0 && pagination.hasMore));
  t.deepEqual(all.flatMap(keysIn), ['a', 'z']);
  t.deepEqual(await here.done(keysOf(here.client.scan())), ['a', 'z']);
});

test('a failed read of a value fails the whole page', async (t) => {
  const here = await scannable(KEYS);
  here.cluster.script = (node, request) =>
    request.kind === 'get' && request.key === KEYS[20]
      ? errorReply('UNAVAILABLE', { retryable: false, missing: ['n1', 'n2'] })
      : here.contents.answer(node, request);
  t.deepEqual((await fails(t, here.done(here.client.page()), 'UNAVAILABLE')).missing, ['n1', 'n2']);
  t.is((await here.done(here.client.page({ limit: 20 }))).items.length, 20);
});

test('a page that has used half its timeout returns early with a cursor', async (t) => {
  const here = await scannable(['z']);
  for (let i = 0; i < 5_000; i += 1) here.contents.delete(`m${String(i).padStart(6, '0')}`);
  here.cluster.script = (node, request) => {
    if (request.kind === 'list') here.clock.nowMs += 30;
    return here.contents.answer(node, request);
  };
  const all = await pages(here, { timeoutMs: 200 });
  t.true(all.length > 1);
  t.deepEqual(all.flatMap(keysIn), ['z']);
});

test('a scan page requests only as many keys as it needs, and more if too many of them are deleted', async (t) => {
  const here = await scannable(KEYS);
  await here.done(here.client.page({ limit: 10 }));
  t.deepEqual(
    here.contents.lists.map(({ request }) => request.limit),
    [11],
  );
  here.contents.lists.length = 0;
  for (let i = 0; i < 100; i += 1) here.contents.delete(`A${i}`);
  await here.done(here.client.page({ limit: 10 }));
  t.deepEqual([...new Set(here.contents.lists.map(({ request }) => request.limit))], [11, 22, 44, 88]);
});

test('an offset counts live items, not tombstones', async (t) => {
  const here = await scannable(KEYS);
  for (let i = 0; i < 30; i += 1) here.contents.delete(`k00${i}`);
  const there = await here.done(keysOf(here.client.scan()));
  const page = await here.done(here.client.page({ offset: 120, limit: 5 }));
  t.deepEqual(keysIn(page), there.slice(120, 125));
  t.is(page.pagination.nextOffset, 125);
  const next = await here.done(here.client.page({ limit: 5, cursor: page.pagination.nextCursor }));
  t.deepEqual(keysIn(next), there.slice(125, 130), 'a cursor continues after an offset page');
  const last = await here.done(here.client.page({ offset: there.length - 2, limit: 5 }));
  t.deepEqual(keysIn(last), there.slice(-2));
  t.like(last.pagination, { hasMore: false, nextCursor: undefined, nextOffset: undefined });
  t.deepEqual((await here.done(here.client.page({ offset: 100_000 }))).items, []);
});

const wrong: readonly (readonly [PageOptions, RegExp])[] = [
  [{ limit: 0 }, /limit must be a whole number from 1 to 1000, not 0/],
  [{ limit: 1001 }, /limit/],
  [{ limit: 1.5 }, /limit/],
  [{ offset: -1 }, /offset/],
  [{ offset: 100_001 }, /offset must be .* to reach later items, pass a cursor/],
  [{ offset: 1, cursor: 'x' }, /at a cursor or at an offset/],
  [{ prefix: 7 as unknown as string }, /prefix must be a string/],
  [{ from: '\ud800' }, /from must be valid Unicode/],
  [{ to: 'k'.repeat(2000) }, /to is at most 1024 bytes/],
  [{ reverse: 'yes' as unknown as boolean }, /reverse/],
  [{ level: 'SOME' as 'ONE' }, /level must be one of/],
  [{ timeoutMs: 0 }, /timeoutMs/],
];

for (const [options, message] of wrong) {
  test(`a page with ${JSON.stringify(options).slice(0, 40)} is refused`, async (t) => {
    const { client, contents } = await scannable(KEYS);
    t.regex((await fails(t, client.page(options), 'INVALID_ARGUMENT')).message, message);
    t.deepEqual(contents.lists, []);
  });
}

test('a scan whose options are wrong is refused before it begins', async (t) => {
  const { client } = await scannable(KEYS);
  t.throws(() => client.scan({ limit: -1 }), { message: /limit/ });
  t.throws(() => client.scan({ level: 'NONE' as 'ONE' }), { message: /level/ });
});
