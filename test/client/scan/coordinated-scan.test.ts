/** Scans and pages on a cluster whose nodes coordinate them. */
import test from 'ava';
import { PAGE_BYTES_MAX } from '../../../src/core/defaults.js';
import type { Page } from '../../../src/index.js';
import { fails, settled } from '../client-fixture.js';
import { errorReply } from '../fake-cluster.js';
import { coordinated, keysOf, numberedKeys, type Scannable } from './scan-cluster.js';

const KEYS = numberedKeys(400);
const keysIn = ({ items }: Page): string[] => items.map(({ key }) => key);
const limitsOf = ({ contents }: Scannable): number[] => contents.scans.map(({ limit }) => limit);

test('a page takes one request, and its cursor continues after it in either direction', async (t) => {
  for (const reverse of [false, true]) {
    const { client, contents, done } = await coordinated(KEYS);
    const first = await done(client.page({ reverse, limit: 30, level: 'ALL' }));
    const second = await done(client.page({ reverse, limit: 1_000, cursor: first.pagination.nextCursor }));
    t.deepEqual([...keysIn(first), ...keysIn(second)], reverse ? KEYS.toReversed() : KEYS);
    t.false(second.pagination.hasMore);
    t.deepEqual(
      contents.scans.map(({ level }) => level),
      ['ALL', 'ALL'],
    );
    t.deepEqual([contents.lists, contents.gets], [[], []]);
  }
});

test('a page is filled from short replies', async (t) => {
  const here = await coordinated(KEYS);
  here.contents.pageMax = 20;
  t.deepEqual(keysIn(await here.done(here.client.page())), KEYS.slice(0, 50));
  t.deepEqual(limitsOf(here), [50, 30, 10]);
});

test('after half of its timeout, a page is returned with the items it has', async (t) => {
  const { client, contents, cluster, clock, done } = await coordinated(KEYS, { attemptTimeoutMs: 5_000, hedge: false });
  contents.pageMax = 5;
  cluster.script = undefined;
  const page = client.page({ timeoutMs: 1_000 });
  await clock.pass(600);
  const { node, pipe, sent } = cluster.received[0]!;
  pipe.answer(sent, contents.answer(node, sent.request)!);
  t.deepEqual(keysIn(await done(page)), KEYS.slice(0, 5));
  t.true((await page).pagination.hasMore);
});

test('an offset skips keys without fetching their values', async (t) => {
  const { client, contents, done } = await coordinated(KEYS);
  contents.pageMax = 100;
  const page = await done(client.page({ offset: 150, limit: 10 }));
  t.deepEqual(keysIn(page), KEYS.slice(150, 160));
  t.is(page.pagination.nextOffset, 160);
  t.deepEqual(
    contents.scans.map(({ returns, limit }) => `${limit} ${returns}`),
    ['150 keys', '50 keys', '10 values'],
  );
  for (const offset of [400, 401])
    t.like(await done(client.page({ offset })), { items: { length: 0 }, pagination: { hasMore: false } });
});

test('a page ends at its byte limit, and the next one starts with the item that did not fit', async (t) => {
  const { client, contents, done } = await coordinated([]);
  for (const [key, share] of [
    ['a', 0.1],
    ['b', 0.4],
    ['c', 0.6],
    ['d', 1],
  ] as const)
    contents.put(key, new Uint8Array(Math.floor(PAGE_BYTES_MAX * share)));
  contents.pageMax = 2;
  const pages: string[] = [];
  let cursor: string | undefined;
  do {
    const page: Page = await done(client.page({ cursor }));
    pages.push(keysIn(page).join(''));
    cursor = page.pagination.nextCursor;
  } while (cursor !== undefined);
  t.deepEqual(pages, ['ab', 'c', 'd']);
});

test('a scan starts with a small page, grows it to the maximum, and asks for no more than its limit', async (t) => {
  const keys = numberedKeys(2_500);
  const here = await coordinated(keys);
  t.deepEqual(await here.done(keysOf(here.client.scan({ limit: 2_400 }))), keys.slice(0, 2_400));
  t.deepEqual(limitsOf(here), [64, 256, 1_000, 1_000, 80]);
});

test("a node's refusal ends the scan with its error", async (t) => {
  const here = await coordinated(KEYS);
  here.cluster.script = () => errorReply('UNAVAILABLE', { missing: ['n2', 'n3'] });
  const error = await fails(t, settled(here, keysOf(here.client.scan())), 'UNAVAILABLE');
  t.deepEqual(error.missing, ['n2', 'n3']);
});

test('the throttle charges a scan for each item, and shrinks its pages to the burst', async (t) => {
  const here = await coordinated(KEYS.slice(0, 105), { throttle: { ratePerSecond: 100, burst: 5 } });
  const startedMs = here.clock.nowMs;
  t.deepEqual(await settled(here, keysOf(here.client.scan())), KEYS.slice(0, 105));
  t.is(Math.max(...limitsOf(here)), 5);
  const tookMs = here.clock.nowMs - startedMs;
  t.true(tookMs >= 1_000 && tookMs <= 1_100, `${tookMs} ms`);
});

test('the throttle charges the bytes of the keys, even if one long key would exceed the burst', async (t) => {
  // Each key has 8 characters, so an item costs 5 tokens.
  const here = await coordinated(KEYS.slice(0, 50), { throttle: { ratePerSecond: 200, burst: 50, perByte: 0.5 } });
  const startedMs = here.clock.nowMs;
  t.deepEqual(await settled(here, keysOf(here.client.scan())), KEYS.slice(0, 50));
  const tookMs = here.clock.nowMs - startedMs;
  t.true(tookMs >= 1_000 && tookMs <= 1_300, `${tookMs} ms`);
});

test('the throttle refunds the tokens of items that a page did not have', async (t) => {
  const { client, done } = await coordinated(KEYS.slice(0, 2), { throttle: { ratePerSecond: 1_000, burst: 100 } });
  for (let page = 0; page < 26; page += 1) await done(client.page({ timeoutMs: 1 }));
  await fails(t, done(client.page({ timeoutMs: 1 })), 'THROTTLED');
});

test("a scan waits for a node's rate limit as often as its timeout allows", async (t) => {
  const here = await coordinated(KEYS.slice(0, 10));
  const throttled = errorReply('THROTTLED', { retryAfterMs: 100 });
  here.cluster.script = (node, request) =>
    here.cluster.received.length <= 20 ? throttled : here.contents.answer(node, request);
  t.deepEqual(await settled(here, keysOf(here.client.scan())), KEYS.slice(0, 10));
  t.true(here.clock.nowMs >= 3_000);
  here.cluster.script = () => throttled;
  await fails(t, settled(here, here.client.page()), 'THROTTLED');
});
