import test, { type ExecutionContext } from 'ava';
import { valueReply } from '../../client/fake-cluster.js';
import { served, type Served } from './gateway-rig.js';

async function expiringIn(t: ExecutionContext, ttlMs: number): Promise<Served> {
  const rig = await served(t, { freshMs: 10_000, refreshMs: 20_000, fallbackMs: 60_000 });
  const expiresAt = rig.clock.physicalMicros() + ttlMs * 1_000;
  rig.cluster.script = () =>
    rig.clock.physicalMicros() < expiresAt ? valueReply(Uint8Array.of(1), { expiresAt }) : valueReply(null);
  return rig;
}

for (const [ttlMs, expected] of [
  [500, 'max-age=0, must-revalidate'],
  [3_500, 'max-age=3, must-revalidate'],
  [15_500, 'max-age=10, stale-while-revalidate=5, stale-if-error=5'],
  [600_000, 'max-age=10, stale-while-revalidate=20, stale-if-error=50'],
] as const) {
  test(`Cache-Control lifetimes never exceed a value's TTL of ${ttlMs} ms, on a cache miss, hit, 304 or bypass`, async (t) => {
    const { ask } = await expiringIn(t, ttlMs);
    const requests: Record<string, string>[] = [{}, {}, { 'if-none-match': '*' }, { 'cache-control': 'no-store' }];
    for (const headers of requests) {
      t.is((await ask('/kv/k', { headers })).headers.get('cache-control'), `public, ${expected}`);
    }
  });
}

for (const [directive, status] of [
  ['', 404],
  ['max-stale', 404],
  ['only-if-cached', 504],
] as const) {
  test(`an expired value is not served to a request with Cache-Control "${directive}"`, async (t) => {
    const { ask, clock } = await expiringIn(t, 3_500);
    await ask('/kv/k');
    await clock.pass(2_000);
    const { headers } = await ask('/kv/k');
    t.is(headers.get('cache-control'), 'public, max-age=1, must-revalidate');
    t.is(headers.get('cache-status'), 'fulcrum; hit; ttl=1');
    await clock.pass(1_500);
    t.is((await ask('/kv/k', { headers: { 'cache-control': directive } })).status, status);
  });
}
