/** Tests attempt timeouts and how a call uses the time until its deadline. */
import test from 'ava';
import {
  askedOf,
  connected,
  createFixture,
  fails,
  keyOf,
  opening,
  settled,
  type Connected,
} from '../client-fixture.js';
import { errorReply, mutated } from '../fake-cluster.js';

const KEY = keyOf(['n1', 'n2', 'n3']);

test('a call whose attempt timed out waits for an exhausted retry budget to refill', async (t) => {
  const here = await connected();
  const { client, cluster, clock } = here;
  const late = [];
  for (let turn = 0; turn < 5; turn += 1) {
    late.push(...Array.from({ length: 100 }, (_, index) => client.put(KEY, index)));
    await clock.turn();
  }
  await clock.pass(1_500);
  t.is(cluster.received.length, 500 + 50, 'the budget covers fifty retries');
  cluster.script = (node, request) => (node === 'n1' ? undefined : mutated(request));
  for (const { pipe, sent, request } of cluster.received.slice(500)) pipe.answer(sent, mutated(request));
  const otherKey = keyOf(['n2', 'n3', 'n1']);
  for (let round = 0; round < 100; round += 1) {
    const others = Array.from({ length: 100 }, (_, index) => client.put(otherKey, index));
    await clock.pass(20);
    await Promise.all(others);
  }
  t.is((await settled(here, Promise.all(late))).length, 500);
});

test('the last attempt of a call may use all the time until the call’s deadline', async (t) => {
  const { client, cluster, clock } = await connected();
  const put = client.put(KEY, 1);
  await clock.pass(4_500);
  t.is(cluster.received.length, 3);
  const { pipe, sent, request } = cluster.received[2]!;
  t.true(request.timeoutMs > 2_800, `${request.timeoutMs}`);
  pipe.answer(sent, mutated(request));
  t.is((await put).key, KEY);
});

test('a call waits for recently disconnected nodes if no other is available', async (t) => {
  const { client, cluster, clock } = await connected();
  cluster.script = (_, request) => mutated(request);
  for (const node of cluster.nodes) cluster.down.add(node);
  for (const node of cluster.nodes) cluster.pipeTo(node).lose('restarted');
  const put = client.put(KEY, 1);
  await clock.pass(3_000);
  cluster.down.clear();
  await clock.pass(1_600);
  t.is((await put).key, KEY);
  t.is(cluster.received.length, 1);
  t.is(client.metrics().retries, 0);
});

test('a write that may have been applied waits for an open breaker, while a new call fails fast', async (t) => {
  const here = await connected({ nodes: ['n1'], replicas: 1 });
  const { client, cluster, clock } = here;
  const late = Array.from({ length: 30 }, (_, index) => client.put(KEY, index));
  await clock.pass(1_100);
  await fails(t, client.put(KEY, 1), 'CIRCUIT_OPEN');
  cluster.script = (_, request) => mutated(request);
  const { pipe, sent, request } = cluster.received[0]!;
  pipe.answer(sent, mutated(request));
  t.is((await settled(here, Promise.all(late))).length, 30);
});

test('writes that may have been applied are retried a few at a time even with an empty retry budget', async (t) => {
  const here = await connected({ retryBudget: { tokens: 0 } });
  const late = Array.from({ length: 100 }, (_, index) => here.client.put(KEY, index));
  await here.clock.pass(1_100);
  t.is(here.cluster.received.length, 103);
  here.cluster.script = (_, request) => mutated(request);
  t.is((await settled(here, Promise.all(late))).length, 100);
});

test('a timed-out write is reported as not applied if the node’s refusal arrives late', async (t) => {
  const here = await connected({ retryBudget: { tokens: 0, least: 0 } });
  const put = fails(t, here.client.put(KEY, 1, { timeoutMs: 1_200 }), 'TIMEOUT');
  await here.clock.pass(1_010);
  const [first] = here.cluster.received;
  first!.pipe.answer(first!.sent, errorReply('OVERLOADED'));
  t.true((await settled(here, put)).definite);
});

test('a burst extends the attempt timeout, so its calls are not retried prematurely', async (t) => {
  const here = await connected();
  const { client, cluster, clock } = here;
  const burst = Array.from({ length: 400 }, (_, index) => client.put(KEY, index));
  await clock.pass(3_000);
  t.is(cluster.received.length, 400);
  t.true(cluster.received.every(({ request }) => request.timeoutMs > 3_000 && request.timeoutMs < 5_000));
  for (const { pipe, sent, request } of cluster.received) pipe.answer(sent, mutated(request));
  t.is((await settled(here, Promise.all(burst))).length, 400);
});

test('a burst of calls does not extend the attempt timeout for an unresponsive node', async (t) => {
  const { client, cluster, clock } = await connected();
  cluster.script = (_, request) => mutated(request);
  cluster.frozen.add('n1');
  const burst = Array.from({ length: 250 }, (_, index) => client.put(KEY, index));
  await clock.pass(1_600);
  t.true(cluster.received.some(({ node }) => node === 'n2'));
  await clock.pass(3_000);
  t.is((await Promise.all(burst)).length, 250);
});

/** Connects to nodes that send load reports, and makes n1 report every 100 ms. */
async function withReports(isWriting: boolean, hasReceived = true, queuedMs = 0): Promise<Connected> {
  const here = createFixture();
  here.cluster.reportsLoad = true;
  const client = await settled(here, opening(here, undefined, { hedge: false }));
  here.cluster.script = (node, request) => (node === 'n1' ? undefined : mutated(request));
  const report = (): void => {
    const pipe = here.cluster.pipeTo('n1');
    pipe.report({ queuedMs, isWriting }, hasReceived ? (pipe.requests.at(-1)?.id ?? 0) : 0);
    here.clock.setTimer(100, report);
  };
  report();
  return { ...here, client };
}

function breakerOf({ client }: Connected, name: string): string {
  return client.breakers.find(({ node }) => node === name)!.state.kind;
}

test('a write is not retried while its node reports that it is writing', async (t) => {
  const here = await withReports(true);
  const puts = Array.from({ length: 30 }, (_, index) => here.client.put(KEY, index));
  await here.clock.pass(3_000);
  t.deepEqual(askedOf(here), { n1: 30 });
  t.true(here.cluster.received.every(({ request }) => request.timeoutMs > 3_000));
  t.is(breakerOf(here, 'n1'), 'closed');
  for (const { pipe, sent, request } of here.cluster.received) pipe.answer(sent, mutated(request));
  t.is((await Promise.all(puts)).length, 30);
});

test('a write may wait in a node’s queue for all of its time, even if there was no queue when it was sent', async (t) => {
  const here = await withReports(true, true, 300);
  const put = here.client.put(KEY, 1);
  await here.clock.pass(4_500);
  t.deepEqual(askedOf(here), { n1: 1 });
  const { pipe, sent, request } = here.cluster.received[0]!;
  t.true(request.timeoutMs > 4_500, `${request.timeoutMs}`);
  pipe.answer(sent, mutated(request));
  t.is((await put).key, KEY);
});

test('a write fails over in time from a node that works, has no queue, and yet does not answer it', async (t) => {
  const here = await withReports(true);
  const put = here.client.put(KEY, 1);
  await here.clock.pass(4_000);
  t.deepEqual(askedOf(here), { n1: 1, n2: 1 });
  t.is((await put).key, KEY);
});

test('a write is not retried while its node answers other writes', async (t) => {
  const here = await connected();
  const slow = here.client.put(KEY, 1);
  await here.clock.turn();
  here.cluster.script = (_, request) => mutated(request);
  for (let step = 0; step < 6; step += 1) await Promise.all([here.client.put(KEY, 2), here.clock.pass(500)]);
  t.deepEqual(askedOf(here), { n1: 7 });
  const { pipe, sent, request } = here.cluster.received[0]!;
  pipe.answer(sent, mutated(request));
  t.is((await slow).key, KEY);
});

for (const [title, isWriting, hasReceived, breaker] of [
  ['completes no writes, as with a stalled disk', false, true, 'closed'],
  ['has not received it, as behind a slow link', true, false, 'open'],
] as const)
  test(`a write fails over from a reporting node that ${title}`, async (t) => {
    const here = await withReports(isWriting, hasReceived);
    const puts = Array.from({ length: 30 }, (_, index) => here.client.put(KEY, index));
    await here.clock.pass(1_100);
    t.true(askedOf(here)['n2']! > 0);
    t.is(breakerOf(here, 'n1'), breaker);
    t.is((await settled(here, Promise.all(puts))).length, 30);
  });
