/** Lookups that share a read keep their own deadlines. */
import test from 'ava';
import type { NearCacheOptions } from '../../../src/client/calls/options.js';
import { answersAfter, connected, fails, settled } from '../client-fixture.js';

/** A cache whose reads take 300 ms. */
async function slow(nearCache: NearCacheOptions = {}) {
  const here = await connected({ nearCache, hedge: false });
  answersAfter(here, { n1: 300, n2: 300, n3: 300 });
  return { ...here, cache: here.client.nearCache!, gets: () => here.cluster.received.length };
}

test('lookups that share a read outlive the timeout of the first, and share the next read', async (t) => {
  const here = await slow();
  const first = fails(t, here.cache.get('k', { timeoutMs: 100 }), 'TIMEOUT');
  const later = [200, 1_000, 5_000, 2_000].map((timeoutMs) => here.cache.get('k', { timeoutMs }));
  const outcomes = await settled(here, Promise.allSettled(later));
  await first;
  t.deepEqual(
    outcomes.map(({ status }) => status),
    ['rejected', 'fulfilled', 'fulfilled', 'fulfilled'],
  );
  t.is(here.gets(), 2);
});

test('a lookup that shares a read ends at its own, earlier timeout', async (t) => {
  const here = await slow();
  const first = here.cache.get('k');
  const startedMs = here.clock.nowMs;
  await settled(here, fails(t, here.cache.get('k', { timeoutMs: 50 }), 'TIMEOUT'));
  t.is(here.clock.nowMs - startedMs, 50);
  t.is((await settled(here, first)).source, 'cluster');
  t.is(here.gets(), 1);
});

test('a lookup that shares a read falls back to the stale value at its own timeout', async (t) => {
  const here = await slow({ maxAgeMs: 400, fallbackMs: 60_000 });
  await settled(here, here.cache.get('k'));
  await here.clock.pass(500);
  const first = here.cache.get('k');
  t.is((await settled(here, here.cache.get('k', { timeoutMs: 50 }))).source, 'fallback');
  await settled(here, first);
});

test('lookups with the same deadline fail together, and an aborted one reads no more', async (t) => {
  const here = await slow();
  const abort = new AbortController();
  const same = [1, 2, 3].map(() => fails(t, here.cache.get('k', { timeoutMs: 100 }), 'TIMEOUT'));
  const aborted = fails(t, here.cache.get('k', { signal: abort.signal }), 'ABORTED');
  abort.abort();
  await settled(here, Promise.all([...same, aborted]));
  t.is(here.gets(), 1);
});
