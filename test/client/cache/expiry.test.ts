import test from 'ava';
import type { NearCache } from '../../../src/client/cache/near-cache.js';
import type { NearCacheOptions } from '../../../src/client/calls/options.js';
import { fails, opening, settled, createFixture, type Connected } from '../client-fixture.js';
import { errorReply, mutated, valueReply } from '../fake-cluster.js';

const TTL_MS = 300;
const HOUR_MS = 3_600_000;

interface Rig extends Connected {
  readonly cache: NearCache;
  readonly expiresAtMs: number;
  readonly done: <T>(call: Promise<T>) => Promise<T>;
}

/** Every key expires TTL_MS from now. The nodes' clocks are `skewMs` ahead of the client's. */
async function expiring(nearCache: NearCacheOptions, skewMs = 0): Promise<Rig> {
  const here = createFixture();
  const { clock, cluster } = here;
  const done = <T>(call: Promise<T>): Promise<T> => clock.turn().then(() => call);
  for (const node of ['n1', 'n2', 'n3']) cluster.clockAhead.set(node, skewMs * 1_000);
  const client = await done(opening(here, undefined, { nearCache, hedge: false }));
  const now = (): number => clock.physicalMicros() + skewMs * 1_000;
  const expiresAt = now() + TTL_MS * 1_000;
  cluster.script = (_, request) => {
    if (request.kind !== 'get') return mutated(request);
    if (now() >= expiresAt) return valueReply(null);
    if (request.known !== undefined) return valueReply(null, { expiresAt, unchanged: 'found' });
    return valueReply(Uint8Array.of(1), { expiresAt });
  };
  return { ...here, client, cache: client.nearCache!, expiresAtMs: expiresAt / 1_000, done };
}

for (const skewMs of [0, HOUR_MS, -HOUR_MS]) {
  test(`read and written values are served from the cache until they expire, with a clock skew of ${skewMs} ms`, async (t) => {
    const { cache, client, clock, expiresAtMs, done } = await expiring({ maxAgeMs: HOUR_MS }, skewMs);
    await done(cache.get('read'));
    await done(client.put('written', 1, { ttlMs: TTL_MS }));
    await clock.pass(TTL_MS - 5);
    for (const key of ['read', 'written']) t.like(cache.fresh(key), { found: true, expiresAtMs });
    await clock.pass(5);
    t.is(cache.fresh('read'), undefined);
    t.is(cache.held('written'), undefined);
    for (const key of ['read', 'written']) t.false((await done(cache.get(key))).found);
  });
}

test('revalidation and stale-while-revalidate do not extend the TTL', async (t) => {
  const { cache, clock, done } = await expiring({ maxAgeMs: 50, staleWhileRevalidateMs: HOUR_MS });
  await done(cache.get('k'));
  await clock.pass(100);
  t.is((await done(cache.get('k'))).source, 'refreshing');
  await clock.pass(TTL_MS - 100);
  t.false((await done(cache.get('k'))).found);
});

test('a value that expires while the cluster is unavailable is not used as a fallback', async (t) => {
  const rig = await expiring({ maxAgeMs: 0, fallbackMs: HOUR_MS });
  await rig.done(rig.cache.get('k'));
  rig.cluster.script = () => errorReply('UNAVAILABLE');
  t.is((await settled(rig, rig.cache.get('k', { timeoutMs: 50 }))).source, 'fallback');
  await rig.clock.pass(TTL_MS);
  await fails(t, settled(rig, rig.cache.get('k')), 'UNAVAILABLE');
});

test('a value that expires in flight is read again, once for all waiting calls', async (t) => {
  const { cache, cluster, clock, done } = await expiring({ maxAgeMs: HOUR_MS });
  await clock.pass(TTL_MS - 10);
  const script = cluster.script!;
  cluster.script = () => undefined;
  const first = cache.get('k');
  await clock.turn();
  const { pipe, sent, node, request } = cluster.received[0]!;
  const lateReply = script(node, request)!;
  await clock.pass(20);
  const all = Promise.all([first, cache.get('k'), cache.get('k')]);
  cluster.script = script;
  pipe.answer(sent, lateReply);
  for (const { found } of await done(all)) t.false(found);
  t.is(cluster.received.length, 2);
});

test('the cache does not serve a written value past its expiry if only the cluster knows the expiry time', async (t) => {
  const { cache, client, clock, done } = await expiring({ maxAgeMs: HOUR_MS });
  const { version } = await done(cache.get('kept'));
  await clock.pass(100);
  await done(client.compareAndSet('kept', 2, { expect: version!, keepExpiry: true }));
  await done(client.put('retried', 2, { ttlMs: TTL_MS, opId: 'first sent 100 ms ago' }));
  for (const key of ['kept', 'retried']) t.true((await done(cache.get(key))).found);
  await clock.pass(TTL_MS - 100);
  for (const key of ['kept', 'retried']) t.false((await done(cache.get(key))).found, key);
});
