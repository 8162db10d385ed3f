/** Bulk and background calls under the client's throttle and the nodes' rate limiter, in virtual time. */
import test from 'ava';
import type { ClientOptions } from '../../../src/client/calls/options.js';
import type { FulcrumError } from '../../../src/core/errors.js';
import type { ClientLimit } from '../../../src/core/limits/token-bucket.js';
import { ClientAdmission } from '../../../src/node/admission/client-admission.js';
import { connected, fails, goodReply, keyOf, settled, type Connected } from '../client-fixture.js';

const KEY = keyOf(['n1', 'n2', 'n3']);
const LIMIT = { ratePerSecond: 20, burst: 10 };
const times = <T>(length: number, make: (index: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
const codeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    (error: unknown) => (error as FulcrumError).code,
  );

async function limited(
  where: 'throttle' | 'clientLimit',
  limit: ClientLimit,
  options: ClientOptions = {},
  latencyMs = 5,
): Promise<Connected> {
  const here = await connected({ ...options, throttle: where === 'throttle' ? limit : undefined });
  const { cluster, clock } = here;
  const admission = where === 'clientLimit' ? new ClientAdmission(limit) : undefined;
  cluster.script = (node, request) => {
    const { pipe, sent } = cluster.received.findLast((one) => one.request === request)!;
    const reply = admission?.refusal(node, request, clock.nowMs) ?? goodReply(node, request);
    clock.setTimer(latencyMs, () => pipe.answer(sent, reply));
    return undefined;
  };
  return here;
}

for (const where of ['throttle', 'clientLimit'] as const) {
  for (const latencyMs of [5, 150])
    test(`${where}: a long batch runs at the limit with few refusals, ${latencyMs} ms from the nodes`, async (t) => {
      const here = await limited(where, LIMIT, {}, latencyMs);
      const startedMs = here.clock.nowMs;
      const entries = await settled(here, here.client.putMany(times(800, (value) => ({ key: KEY, value }))), 20);
      t.is(entries.find(({ ok }) => !ok)?.error, undefined);
      const virtualMs = here.clock.nowMs - startedMs;
      t.true(virtualMs > 39_000 && virtualMs < 45_000, `${virtualMs} ms`);
      t.true(here.cluster.received.length < 2_400, `${here.cluster.received.length} requests`);
      t.true(here.client.breakers.every(({ state }) => state.kind === 'closed'));
    });

  test(`${where}: large values under perByte all arrive, and a lock stays held meanwhile`, async (t) => {
    const here = await limited(where, { ratePerSecond: 200, burst: 600, perByte: 0.001 });
    const lease = await settled(here, here.client.lock(KEY, { ttlMs: 1_000 }));
    const batch = times(30, (at) => ({ key: KEY, value: new Uint8Array(at % 2 === 0 ? 500_000 : 10) }));
    const entries = await settled(here, here.client.putMany(batch), 20);
    t.is(entries.find(({ ok }) => !ok)?.error, undefined);
    t.false(lease.signal.aborted);
  });

  test(`${where}: writes that cannot be sent in time fail with THROTTLED, not an unknown outcome`, async (t) => {
    const here = await limited(where, LIMIT, {}, 400);
    const codes = await settled(here, Promise.all(times(200, (at) => codeOf(here.client.put(KEY, at)))));
    t.deepEqual([...new Set(codes)].sort(), ['THROTTLED', 'ok']);
    t.true(codes.filter((code) => code === 'ok').length > 50);
  });

  test(`${where}: locks and outcome lookups overtake a backlog of application calls`, async (t) => {
    const here = await limited(where, LIMIT, { timeoutMs: 30_000, maxInFlight: 50 });
    const { client } = here;
    const backlog = Promise.all(times(300, (at) => codeOf(client.put(KEY, at))));
    const lease = await settled(here, client.lock(KEY, { ttlMs: 1_000, waitMs: 1_000 }));
    t.is((await settled(here, client.resolve(KEY, 'order-1', { timeoutMs: 1_000 }))).outcome, 'applied');
    t.deepEqual([...new Set(await settled(here, backlog))], ['ok']);
    t.false(lease.signal.aborted);
  });

  test(`${where}: waitForRateLimit outlasts the timeout, and a waiting call can be aborted`, async (t) => {
    const here = await limited(where, LIMIT, { timeoutMs: 500, waitForRateLimit: true, maxInFlight: 70 });
    const abort = new AbortController();
    const calls = times(60, (at) => here.client.put(KEY, at));
    const aborted = fails(t, here.client.put(KEY, 0, { signal: abort.signal }), 'ABORTED');
    const batch = here.client.putMany(times(300, (value) => ({ key: KEY, value })));
    await here.clock.pass(700);
    abort.abort();
    t.true((await aborted).definite);
    await settled(here, Promise.all(calls));
    t.is((await settled(here, batch)).find(({ ok }) => !ok)?.error, undefined);
    await settled(here, here.client.close());
    t.is(here.clock.timers, 0);
  });
}

test('a write whose reply was lost keeps its operation ID while its retry is throttled', async (t) => {
  const here = await connected();
  const { client, cluster } = here;
  const error = { code: 'THROTTLED', message: 'too fast', definite: true, retryable: true, retryAfterMs: 20 } as const;
  cluster.script = (node, request) => {
    if (cluster.received.length === 1) return undefined;
    return cluster.received.length < 12 ? { kind: 'error', error } : goodReply(node, request);
  };
  await settled(here, client.put(KEY, 1));
  t.is(new Set(cluster.received.map(({ request }) => request.kind === 'mutate' && request.operation.id.time)).size, 1);
});
