import { scenario, upTo } from '../updates/contention-setup.js';

const TTL_MS = 3_000;

scenario('a lease is renewed while a batch saturates the throttle of its client', async (t, simulation) => {
  const db = await simulation.connect(undefined, { throttle: { ratePerSecond: 50, burst: 5 }, timeoutMs: 30_000 });
  await using lease = await db.lock('lock', { ttlMs: TTL_MS });
  const startMs = simulation.clock.monotonicMs();
  const written = await db.putMany(upTo(400).map((value) => ({ key: `batch/${value}`, value })));
  t.is(written.find(({ ok }) => !ok)?.error, undefined);
  t.true(simulation.clock.monotonicMs() - startMs > 2 * TTL_MS);
  t.false(lease.signal.aborted);
});
