import test, { type ExecutionContext } from 'ava';
import type { NearCache } from '../../../src/client/cache/near-cache.js';
import type { NearCacheOptions } from '../../../src/client/calls/options.js';
import { connected, fails, settled, type Connected } from '../client-fixture.js';
import { CorrectRegisters } from '../linearizable-registers.js';
import { errorReply, valueReply } from '../fake-cluster.js';

interface Cached extends Connected {
  readonly cache: NearCache;
  /** Simulates a write by another client. */
  readonly write: (key: string, value: string) => void;
  /** Requests for values that reached the cluster. */
  readonly gets: () => number;
  readonly done: <T>(promise: Promise<T>) => Promise<T>;
}

async function cached(nearCache: NearCacheOptions = {}): Promise<Cached> {
  const here = await connected({ nearCache, hedge: false });
  const registers = new CorrectRegisters(here.clock);
  here.cluster.script = (_, request) => registers.answer(request);
  return {
    ...here,
    cache: here.client.nearCache!,
    write: (key, value) => void registers.store(key, Buffer.from(value)),
    gets: () => here.cluster.received.filter(({ request }) => request.kind === 'get').length,
    done: async (promise) => {
      await here.clock.turn();
      return promise;
    },
  };
}
const textOf = (value: unknown): string => Buffer.from(value as Uint8Array).toString();

test('a fresh value is served without a request, with the guarantee eventual', async (t) => {
  const { cache, write, gets, clock, done } = await cached({ maxAgeMs: 500 });
  write('k', 'v');
  const first = await done(cache.get('k'));
  t.deepEqual([first.source, first.ageMs, textOf(first.value)], ['cluster', 0, 'v']);
  await clock.pass(400);
  const hit = await done(cache.get('k'));
  t.deepEqual([hit.source, hit.ageMs, textOf(hit.value), hit.version], ['cache', 400, 'v', first.version]);
  t.like(hit.receipt, { guarantee: 'eventual', acks: 0, replicas: [], durableCopies: 0, level: 'QUORUM' });
  t.is(gets(), 1);
  t.deepEqual(Object.keys(hit), Object.keys(first));
});

test('an old cache entry is revalidated by version and reports the consistency guarantee of the revalidating read', async (t) => {
  const { cache, cluster, write, gets, clock, done } = await cached({ maxAgeMs: 500 });
  write('k', 'v');
  const first = await done(cache.get('k'));
  await clock.pass(501);
  const again = await done(cache.get('k'));
  t.deepEqual([again.source, again.ageMs, textOf(again.value), again.unchanged], ['revalidated', 0, 'v', true]);
  t.is(again.receipt.guarantee, 'linearizable');
  t.truthy((cluster.received.at(-1)!.request as { known?: object }).known);
  write('k', 'w');
  await clock.pass(501);
  const changed = await done(cache.get('k'));
  t.deepEqual([changed.source, textOf(changed.value)], ['cluster', 'w']);
  t.not(changed.version, first.version);
  t.is(gets(), 3);
  t.like(cache.stats, { hits: 0, misses: 1, revalidated: 1, stale: 1, hitRatio: 0 });
});

test('the absence of a key is cached', async (t) => {
  const { cache, gets, done } = await cached();
  for (let i = 0; i < 3; i += 1) t.false((await done(cache.get('none'))).found);
  t.is(gets(), 1);
});

test('concurrent lookups of a key share one request and get separate copies of the value', async (t) => {
  const { cache, write, gets, done } = await cached();
  write('k', 'v');
  const all = Array.from({ length: 20 }, () => cache.get<Buffer>('k'));
  const results = await done(Promise.all(all));
  t.is(gets(), 1);
  t.deepEqual([results[0]!.source, results[0]!.receipt.guarantee], ['cluster', 'linearizable']);
  for (const { source, receipt } of results.slice(1)) t.deepEqual([source, receipt.guarantee], ['shared', 'eventual']);
  results[0]!.value!.fill(0);
  t.deepEqual(new Set(results.slice(1).map(({ value }) => textOf(value))), new Set(['v']));
  t.like(cache.stats, { misses: 1, shared: 19, hits: 0 });
  t.is(textOf((await done(cache.get('k'))).value), 'v');
});

test('a cache lookup does not share an in-flight read that has another consistency level', async (t) => {
  const { cache, write, gets, done } = await cached();
  write('k', 'v');
  await done(Promise.all([cache.get('k', { level: 'ONE' }), cache.get('k', { level: 'ALL' })]));
  t.is(gets(), 2);
});

test('every kind of write updates the cache when it is acknowledged', async (t) => {
  const { cache, client, write, gets, done } = await cached();
  write('k', 'old');
  await done(cache.get('k'));
  await done(client.put('k', Buffer.from('put')));
  t.is(textOf((await done(cache.get('k'))).value), 'put');
  const { version } = await done(cache.get('k'));
  await done(client.compareAndSet('k', { n: 1 }, { expect: version! }));
  t.deepEqual((await done(cache.get('k'))).value, { n: 1 });
  await done(client.putMany([{ key: 'k', value: 'many' }]));
  t.is((await done(cache.get('k'))).value, 'many');
  await done(client.session().put('k', 'session'));
  t.is((await done(cache.get('k'))).value, 'session');
  await done(client.delete('k'));
  t.false((await done(cache.get('k'))).found);
  t.is(gets(), 1);
});

test('a cached value is dropped when its TTL ends', async (t) => {
  const { cache, client, clock, gets, done } = await cached({ maxAgeMs: 10_000 });
  await done(client.put('k', 'v', { ttlMs: 300 }));
  t.is((await done(cache.get('k'))).source, 'cache');
  await clock.pass(300);
  t.is((await done(cache.get('k'))).source, 'cluster');
  t.is(gets(), 1);
});

test('a read that was in flight during the client’s own write is not cached', async (t) => {
  const { cache, client, cluster, write, done } = await cached();
  write('k', 'old');
  const { script } = cluster;
  cluster.script = (node, request) => (request.kind === 'get' ? undefined : script!(node, request));
  const reading = cache.get('k');
  await done(Promise.resolve());
  const slow = cluster.received.at(-1)!;
  const put = client.put('k', Buffer.from('new'));
  await done(put);
  slow.pipe.answer(slow.sent, valueReply(Buffer.from('old')));
  t.is(textOf((await done(reading)).value), 'old', 'the read itself returns the earlier value');
  t.is(textOf((await done(cache.get('k'))).value), 'new');
});

test('a read that overlaps several writes is not cached, whichever write is applied last', async (t) => {
  const { cache, client, cluster, write, done } = await cached();
  write('k', 'old');
  const { script } = cluster;
  cluster.script = () => undefined;
  const puts = Promise.all(['a', 'b'].map((value) => client.put('k', Buffer.from(value))));
  const reading = cache.get('k');
  await done(Promise.resolve());
  const isGet = ({ request }: (typeof cluster.received)[number]): boolean => request.kind === 'get';
  const slow = cluster.received.find(isGet)!;
  for (const one of cluster.received) if (!isGet(one)) one.pipe.answer(one.sent, script!(one.node, one.request)!);
  await done(puts);
  slow.pipe.answer(slow.sent, valueReply(Buffer.from('old')));
  await done(reading);
  cluster.script = script;
  t.is(textOf((await done(cache.get('k'))).value), 'b');
});

test('a write whose outcome is unknown leaves nothing in the cache', async (t) => {
  const { cache, client, cluster, write, clock, gets, done } = await cached();
  write('k', 'old');
  await done(cache.get('k'));
  const { script } = cluster;
  cluster.script = (node, request) => (request.kind === 'mutate' ? undefined : script!(node, request));
  const failing = fails(t, client.put('k', 'new', { timeoutMs: 100 }), 'OUTCOME_UNKNOWN');
  await clock.pass(200);
  await failing;
  t.is((await done(cache.get('k'))).source, 'cluster');
  t.is(gets(), 2);
});

test('during an outage, a stale value is served only within fallbackMs and is marked as a fallback', async (t) => {
  const { cache, cluster, write, clock, done } = await cached({ maxAgeMs: 100, fallbackMs: 5_000 });
  write('k', 'v');
  await done(cache.get('k'));
  cluster.script = () => errorReply('UNAVAILABLE', { retryable: false });
  await clock.pass(200);
  const fallback = await done(cache.get('k'));
  t.deepEqual([fallback.source, fallback.ageMs, textOf(fallback.value)], ['fallback', 200, 'v']);
  t.is(fallback.receipt.guarantee, 'eventual');
  await fails(t, done(cache.get('other')), 'UNAVAILABLE');
  await clock.pass(5_000);
  await fails(t, done(cache.get('k')), 'UNAVAILABLE');
  t.like(cache.stats, { fallbacks: 1, failed: 2, misses: 1 });
});

test('aborting one lookup does not affect others that share its request', async (t) => {
  const { cache, cluster, write, done, clock } = await cached();
  write('k', 'v');
  const { script } = cluster;
  cluster.script = () => undefined;
  const controller = new AbortController();
  const given = fails(t, cache.get('k', { signal: controller.signal }), 'ABORTED');
  const other = cache.get('k');
  await clock.turn();
  controller.abort(new Error('enough'));
  await given;
  const sent = cluster.received.at(-1)!;
  sent.pipe.answer(sent.sent, script!('n1', sent.request)!);
  t.is(textOf((await done(other)).value), 'v');
});

test('a lookup with an aborted signal rejects, and its failed request causes no unhandled rejection', async (t) => {
  const { cache, cluster, clock, gets } = await cached();
  cluster.script = () => errorReply('UNAVAILABLE', { definite: true, retryable: false });
  await fails(t, cache.get('k', { signal: AbortSignal.abort(new Error('enough')) }), 'ABORTED');
  // An unhandled rejection would crash the application, and fails this test run.
  await clock.turn();
  t.is(gets(), 1);
});

test('invalidate removes one key or all keys, including reads in flight', async (t) => {
  const { cache, write, gets, done } = await cached();
  for (const key of ['a', 'b']) write(key, key);
  await done(Promise.all([cache.get('a'), cache.get('b')]));
  cache.invalidate('a');
  await done(Promise.all([cache.get('a'), cache.get('b')]));
  t.is(gets(), 3);
  cache.invalidate();
  t.is(cache.stats.entries, 0);
  const reading = cache.get('a');
  cache.invalidate('a');
  await done(reading);
  t.is(cache.stats.entries, 0);
});

test('the report shows the hit ratio and the count of each lookup result', async (t) => {
  const { cache, write, done } = await cached();
  write('k', 'v');
  for (let i = 0; i < 4; i += 1) await done(cache.get('k'));
  t.is(cache.stats.hitRatio, 0.75);
  const report = cache.report();
  t.regex(report, /75\.0 % of 4 lookups were hits/);
  for (const word of ['hits', 'shared', 'revalidated', 'stale', 'misses', 'fallbacks', 'failed', 'evicted']) {
    t.true(report.includes(word), word);
  }
});

test('the near cache is off by default, and invalid cache options are refused before connecting', async (t) => {
  t.is((await connected()).client.nearCache, undefined);
  const refusedBy = async (nearCache: NearCacheOptions): Promise<void> => {
    await t.throwsAsync(connected({ nearCache }), { message: /maxEntries|maxBytes|age/ });
  };
  for (const wrong of [{ maxEntries: 1 }, { maxBytes: 10 }, { maxAgeMs: -1 }, { fallbackMs: NaN }])
    await refusedBy(wrong);
  await badAge(t);
});

async function badAge(t: ExecutionContext): Promise<void> {
  const { cache } = await cached();
  await fails(t, cache.get('k', { maxAgeMs: -1 }), 'INVALID_ARGUMENT');
  await fails(t, cache.get(''), 'INVALID_ARGUMENT');
}

test('stale-while-revalidate serves an old value immediately and refreshes it in the background', async (t) => {
  const { cache, write, gets, clock, done } = await cached({ maxAgeMs: 500, staleWhileRevalidateMs: 1_000 });
  write('k', 'v');
  await done(cache.get('k'));
  write('k', 'w');
  await clock.pass(600);
  const stale = await done(cache.get('k'));
  t.deepEqual([stale.source, stale.ageMs, textOf(stale.value)], ['refreshing', 600, 'v']);
  t.is(stale.receipt.guarantee, 'eventual');
  await clock.pass(1);
  const fresh = await done(cache.get('k'));
  t.deepEqual([fresh.source, textOf(fresh.value)], ['cache', 'w']);
  t.is(gets(), 2);
  t.like(cache.stats, { misses: 1, refreshing: 1, hits: 1, hitRatio: 2 / 3 });
  await clock.pass(1_600);
  t.is((await done(cache.get('k'))).source, 'revalidated', 'the value is past the stale-while-revalidate window');
  await clock.pass(600);
  t.is((await done(cache.get('k', { maxAgeMs: 500 }))).source, 'revalidated', 'the call passed its own maxAgeMs');
});

test('concurrent stale lookups trigger one background refresh', async (t) => {
  const { cache, write, gets, clock, done } = await cached({ maxAgeMs: 500, staleWhileRevalidateMs: 1_000 });
  write('k', 'v');
  await done(cache.get('k'));
  await clock.pass(600);
  const all = await done(Promise.all(Array.from({ length: 10 }, () => cache.get('k'))));
  t.deepEqual(new Set(all.map(({ source }) => source)), new Set(['refreshing']));
  t.is(gets(), 2);
});

test('a failed background refresh does not reset the age of the entry', async (t) => {
  const { cache, cluster, write, clock, done } = await cached({ maxAgeMs: 500, staleWhileRevalidateMs: 10_000 });
  write('k', 'v');
  await done(cache.get('k'));
  cluster.script = () => errorReply('UNAVAILABLE');
  await clock.pass(600);
  t.is((await done(cache.get('k'))).source, 'refreshing');
  await clock.pass(5_000);
  const later = await done(cache.get('k'));
  t.deepEqual([later.source, later.ageMs], ['refreshing', 5_600]);
});

test('lookups with maxAgeMs 0 do not share a request', async (t) => {
  const { cache, write, gets, done } = await cached({ maxAgeMs: 500 });
  write('k', 'v');
  const both = await done(Promise.all([cache.get('k', { maxAgeMs: 0 }), cache.get('k', { maxAgeMs: 0 })]));
  t.deepEqual(
    both.map(({ source }) => source),
    ['cluster', 'cluster'],
  );
  t.is(gets(), 2);
});

test('with maxAgeMs 0, even an entry of age 0 is revalidated', async (t) => {
  const { cache, write, gets, done } = await cached({ maxAgeMs: 0 });
  write('k', 'v');
  await done(cache.get('k'));
  t.is((await done(cache.get('k'))).source, 'revalidated');
  t.is(gets(), 2);
});

test('held() inspects an entry without sending a request or counting a lookup', async (t) => {
  const { cache, write, gets, clock, done } = await cached({ maxAgeMs: 500 });
  write('k', 'v');
  t.is(cache.held('k'), undefined);
  const { version } = await done(cache.get('k'));
  await clock.pass(700);
  t.deepEqual(cache.held('k'), { version, ageMs: 700 });
  t.is(gets(), 1);
  t.like(cache.stats, { misses: 1, hits: 0 });
});

test('a synchronously refused lookup reports its error, and the next lookup sends a new request', async (t) => {
  const here = await connected({ nearCache: {}, hedge: false, nodes: ['n1'], replicas: 1 });
  const unanswered = Array.from({ length: 30 }, (_, index) => here.client.get(`k${index}`, { timeoutMs: 1_050 }));
  await here.clock.pass(1_100);
  await Promise.allSettled(unanswered);
  const cache = here.client.nearCache!;
  await fails(t, cache.get('k'), 'CIRCUIT_OPEN');
  here.cluster.script = () => valueReply(null);
  await here.clock.pass(10_000);
  t.false((await settled(here, cache.get('k'))).found);
});
