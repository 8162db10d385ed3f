/** What a call does with the time that it has. */
import test from 'ava';
import { connected, fails, keyOf, settled } from '../connected.js';
import { errorReply, mutated } from '../fake-cluster.js';

const KEY = keyOf(['n1', 'n2', 'n3']);

test('with the budget spent, a call whose node did not answer in time waits for a place in it', async (t) => {
  const { client, cluster, clock } = await connected();
  const late = [];
  for (let turn = 0; turn < 5; turn += 1) {
    late.push(...Array.from({ length: 100 }, (_, index) => client.put(KEY, index)));
    await clock.turn();
  }
  await clock.pass(1_500);
  t.is(cluster.received.length, 500 + 50, 'the tokens for fifty');
  cluster.script = (_, request) => mutated(request);
  for (let round = 0; round < 100; round += 1) {
    const others = Array.from({ length: 100 }, (_, index) => client.put(KEY, index));
    await clock.pass(20);
    await Promise.all(others);
  }
  t.is((await Promise.all(late)).length, 500);
});

test('the last attempt has all the time that is left', async (t) => {
  const { client, cluster, clock } = await connected();
  const put = client.put(KEY, 1);
  await clock.pass(4_500);
  t.is(cluster.received.length, 3);
  const { pipe, sent, request } = cluster.received[2]!;
  t.true(request.timeoutMs > 2_800, `${request.timeoutMs}`);
  pipe.answer(sent, mutated(request));
  t.is((await put).key, KEY);
});

test('a call that finds no node waits for those that were just lost', async (t) => {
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

test('a call that may have acted waits until a breaker lets it ask again, a new one is told at once', async (t) => {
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

test('with the budget spent and nobody else calling, calls that may have acted are tried a few at a time', async (t) => {
  const here = await connected({ retryBudget: { tokens: 0 } });
  const late = Array.from({ length: 100 }, (_, index) => here.client.put(KEY, index));
  await here.clock.pass(1_100);
  t.is(here.cluster.received.length, 103);
  here.cluster.script = (_, request) => mutated(request);
  t.is((await settled(here, Promise.all(late))).length, 100);
});

test('a write that was given up, and refused after all, certainly did not happen', async (t) => {
  const here = await connected({ retryBudget: { tokens: 0, least: 0 } });
  const put = fails(t, here.client.put(KEY, 1, { timeoutMs: 1_200 }), 'TIMEOUT');
  await here.clock.pass(1_010);
  const [first] = here.cluster.received;
  first!.pipe.answer(first!.sent, errorReply('OVERLOADED'));
  t.true((await settled(here, put)).definite);
});

test('a burst of calls has more time, and so has its node: nobody else is asked while that works on it', async (t) => {
  const here = await connected();
  const { client, cluster, clock } = here;
  const burst = Array.from({ length: 400 }, (_, index) => client.put(KEY, index));
  await clock.pass(3_000);
  t.is(cluster.received.length, 400);
  t.true(cluster.received.every(({ request }) => request.timeoutMs > 3_000 && request.timeoutMs < 5_000));
  for (const { pipe, sent, request } of cluster.received) pipe.answer(sent, mutated(request));
  t.is((await settled(here, Promise.all(burst))).length, 400);
});

test('a node that falls silent keeps a burst no longer than one call', async (t) => {
  const { client, cluster, clock } = await connected();
  cluster.script = (_, request) => mutated(request);
  cluster.frozen.add('n1');
  const burst = Array.from({ length: 250 }, (_, index) => client.put(KEY, index));
  await clock.pass(1_600);
  t.true(cluster.received.some(({ node }) => node === 'n2'));
  await clock.pass(3_000);
  t.is((await Promise.all(burst)).length, 250);
});
