import test from 'ava';
import type { PutRow } from '../../../src/client/calls/put-entry.js';
import type { FulcrumError } from '../../../src/core/errors.js';
import { answersAfter, connected, fails, goodReply, settled, type ClientFixture } from '../client-fixture.js';

/** The cluster answers `count` requests every 10 ms, in order of arrival. */
function serveAtRate({ cluster, clock }: ClientFixture, count: number): void {
  let served = 0;
  const serve = (): void => {
    const next = cluster.received.slice(served, served + count);
    served += next.length;
    for (const { pipe, sent, node, request } of next) pipe.answer(sent, goodReply(node, request));
    clock.setTimer(10, serve);
  };
  clock.setTimer(10, serve);
}

function rows(length: number): PutRow[] {
  return Array.from({ length }, (_, value) => ({ key: `row/${value}`, value }));
}

function errorOf(call: Promise<unknown>): Promise<FulcrumError | undefined> {
  return call.then(
    () => undefined,
    (error: unknown) => error as FulcrumError,
  );
}

function tally(errors: readonly (FulcrumError | undefined)[]): { ok: number; unknown: number } {
  const ok = errors.filter((error) => error === undefined).length;
  return { ok, unknown: errors.filter((error) => error?.definite === false).length };
}

test('putMany writes as many entries as its timeout allows and fails the rest without sending them', async (t) => {
  const here = await connected();
  serveAtRate(here, 50);
  const entries = await settled(here, here.client.putMany(rows(10_000), { timeoutMs: 505, allSettled: true }));
  const { ok, unknown } = tally(entries.map(({ error }) => error));
  t.true(ok > 2_300 && unknown <= 1, `${ok} ok, ${unknown} unknown`);
  t.is(here.cluster.received.length, ok + unknown);
  t.like(entries.at(-1)!.error, { code: 'TIMEOUT', definite: true, retryable: true });
});

test('getMany sends nothing after its deadline', async (t) => {
  const here = await connected({ hedge: false });
  const entries = await settled(
    here,
    here.client.getMany(
      rows(2_000).map(({ key }) => key),
      { timeoutMs: 100, allSettled: true },
    ),
  );
  t.true(entries.every(({ error }) => error?.code === 'TIMEOUT'));
  t.is(here.cluster.received.length, 256);
});

test('a burst of 100,000 puts that cannot finish leaves no outcome unknown', async (t) => {
  const here = await connected();
  serveAtRate(here, 100);
  const calls = rows(100_000).map(({ key, value }) => errorOf(here.client.put(key, value)));
  await here.clock.pass(5_100);
  const { ok, unknown } = tally(await Promise.all(calls));
  // The cluster can serve 50,000, but nothing is sent within the time reserve.
  t.true(ok > 45_000 && unknown === 0, `${ok} ok, ${unknown} unknown`);
});

test('a burst that only just fits into its timeout succeeds completely', async (t) => {
  const here = await connected({ maxInFlight: 1_000, timeoutMs: 1_050 });
  serveAtRate(here, 50);
  const calls = rows(5_000).map(({ key, value }) => errorOf(here.client.put(key, value)));
  t.is(tally(await settled(here, Promise.all(calls))).ok, 5_000);
});

test('a batch to a distant cluster succeeds if its round trips fit into the timeout', async (t) => {
  const here = await connected();
  answersAfter(here, { n1: 100, n2: 100, n3: 100 });
  const entries = await settled(here, here.client.putMany(rows(1_024), { timeoutMs: 450 }));
  t.is(entries.filter(({ ok }) => ok).length, 1_024);
});

test('a batch finishes after a stall that took most of its timeout', async (t) => {
  const here = await connected({ attemptTimeoutMs: 5_000 });
  const batch = here.client.putMany(rows(3_000));
  await here.clock.pass(3_500);
  serveAtRate(here, 100);
  t.true((await settled(here, batch)).every(({ ok }) => ok));
});

test('under sustained overload the cluster stays busy, and excess calls fail without being applied', async (t) => {
  const here = await connected({ maxInFlight: 50, timeoutMs: 500 });
  answersAfter(here, { n1: 50, n2: 50, n3: 50 });
  const calls: ReturnType<typeof errorOf>[] = [];
  for (let step = 0; step < 300; step += 1) {
    for (const { key, value } of rows(30)) calls.push(errorOf(here.client.put(key, value)));
    await here.clock.pass(10);
  }
  const { ok, unknown } = tally(await settled(here, Promise.all(calls)));
  // While the queue drains, the client keeps one call in flight even if that call is not expected to finish in time.
  t.true(ok >= 3_000 && unknown <= 500 / 50, `${ok} ok, ${unknown} unknown`);
});

test('calls that expire while the event loop is blocked are not sent, and later calls get their full timeout', async (t) => {
  const here = await connected();
  here.cluster.script = goodReply;
  const before = fails(t, here.client.put('before', 1), 'TIMEOUT');
  here.clock.nowMs += 6_000;
  await settled(here, here.client.put('after', 1));
  t.true((await before).definite);
  t.is(here.cluster.received.length, 1);
});

test('close lets a running batch finish and refuses a new one', async (t) => {
  const here = await connected();
  here.cluster.script = goodReply;
  const { client } = here;
  const [running, , late] = await settled(
    here,
    Promise.all([
      client.putMany(rows(1_000), { allSettled: true }),
      client.close(),
      client.putMany(rows(300), { allSettled: true }),
    ]),
  );
  t.true(running.every(({ ok }) => ok));
  t.true(late.every(({ error }) => error?.code === 'UNAVAILABLE' && error.definite));
});

test('if the first calls of a burst open the circuit breakers, the queued calls wait for the breakers to close', async (t) => {
  const here = await connected({ maxInFlight: 200, timeoutMs: 30_000 });
  const calls = rows(3_000).map(({ key, value }) => errorOf(here.client.put(key, value)));
  await here.clock.pass(1_500);
  t.true(here.client.breakers.every(({ state }) => state.kind === 'open'));
  serveAtRate(here, 100);
  t.is(tally(await settled(here, Promise.all(calls))).ok, 3_000);
});

for (const [count, least] of [
  [10_000, 3_500],
  [3_000, 3_000],
] as const)
  test(`a burst of ${count} commits leaves no outcome unknown, and does not delay other calls`, async (t) => {
    const here = await connected();
    serveAtRate(here, 10);
    const calls = rows(count).map(({ key }) =>
      errorOf(here.client.atomic().put(key, 1).put(`${key}/copy`, 1).commit()),
    );
    await here.clock.pass(10);
    const put = errorOf(here.client.put('other', 1, { timeoutMs: 1_000 }));
    const closed = here.client.close();
    await here.clock.pass(5_100);
    const { ok, unknown } = tally(await Promise.all(calls));
    t.true(ok >= least && unknown === 0, `${ok} ok, ${unknown} unknown`);
    t.is(await put, undefined);
    await closed;
  });
