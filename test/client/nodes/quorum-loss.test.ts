/** Tests routing around a node that the client can reach but that is partitioned from the other nodes. */
import test from 'ava';
import type { ClientEvent } from '../../../src/client/events.js';
import { ISOLATED_NODE_RETRY_MS } from '../../../src/core/defaults.js';
import { stopping } from '../../../src/core/requests/refusals.js';
import { askedOf, connected, fails, goodReply, keyOf, settled, type Connected } from '../client-fixture.js';
import { errorReply } from '../fake-cluster.js';

const KEY = keyOf(['n1', 'n2', 'n3']);
const CALLERS = 64;

/** Partitions these nodes from all other nodes. */
function cutOff({ cluster }: Connected, ...nodes: readonly string[]): void {
  cluster.script = (node, request) =>
    nodes.includes(node) ? errorReply('UNAVAILABLE', { required: 2, received: 1 }) : goodReply(node, request);
}

/** Runs the calls sequentially without advancing the clock. */
async function puts({ client, clock }: Connected, count: number): Promise<void> {
  for (let at = 0; at < count; at += 1) await Promise.all([client.put(KEY, at), clock.turn()]);
}

test('a call refused for lack of a quorum fails over immediately, regardless of the retry budget', async (t) => {
  const here = await connected({ retryBudget: { tokens: 0 } });
  cutOff(here, 'n1');
  const startedMs = here.clock.nowMs;
  const calls = Array.from({ length: CALLERS }, (_, at) => (at % 2 ? here.client.put(KEY, at) : here.client.get(KEY)));
  await here.clock.turn();
  t.is((await Promise.all(calls)).length, CALLERS);
  t.is(here.clock.nowMs, startedMs);
});

test('a call refused without a count of responding replicas also fails over immediately', async (t) => {
  const here = await connected({ retryBudget: { tokens: 0 } });
  here.cluster.script = (node, request) => (node === 'n1' ? errorReply('UNAVAILABLE') : goodReply(node, request));
  t.is((await settled(here, here.client.put(KEY, 1))).receipt.coordinator, 'n2');
  await puts(here, 10);
  t.deepEqual(askedOf(here), { n1: 1, n2: 11 });
});

test('a node without a quorum is avoided, probed periodically, and used again when it recovers', async (t) => {
  const here = await connected();
  const told: ClientEvent[] = [];
  here.client.onEvent((event) => told.push(event));
  cutOff(here, 'n1');
  await puts(here, 100);
  t.deepEqual(askedOf(here), { n1: 1, n2: 100 });
  await here.clock.pass(ISOLATED_NODE_RETRY_MS);
  await puts(here, 100);
  t.deepEqual(askedOf(here), { n1: 2, n2: 200 });
  cutOff(here);
  await here.clock.pass(ISOLATED_NODE_RETRY_MS);
  await puts(here, 100);
  t.deepEqual(askedOf(here), { n1: 102, n2: 200 });
  await here.clock.turn();
  t.deepEqual(
    told.filter(({ kind }) => kind === 'failover' || kind === 'failback'),
    [
      { kind: 'failover', node: 'n1', to: 'n2', why: 'minority' },
      { kind: 'failback', node: 'n1' },
    ],
  );
});

test('an unknown outcome from a partitioned node is retried elsewhere with the same operation ID', async (t) => {
  const here = await connected({ retryBudget: { tokens: 0 } });
  here.cluster.script = (node, request) =>
    node === 'n1'
      ? errorReply('OUTCOME_UNKNOWN', { required: 2, received: 1, definite: false })
      : goodReply(node, request);
  t.is((await settled(here, here.client.put(KEY, 1))).receipt.coordinator, 'n2');
});

test('if no node has a quorum, a call fails definitely after a bounded number of attempts', async (t) => {
  const here = await connected();
  cutOff(here, 'n1', 'n2', 'n3');
  const startedMs = here.clock.nowMs;
  const refused = Array.from({ length: CALLERS }, () => fails(t, here.client.put(KEY, 1), 'UNAVAILABLE'));
  for (const error of await settled(here, Promise.all(refused))) t.true(error.definite);
  t.true(here.clock.nowMs - startedMs < 500);
  t.true(here.cluster.received.length <= 3 * CALLERS);
});

test('if all reachable nodes are stopping, a call waits until its deadline for a running one', async (t) => {
  const here = await connected({ retryBudget: { tokens: 0 } });
  const servedMs = here.clock.nowMs + 2_000;
  here.cluster.script = (node, request) => (here.clock.nowMs < servedMs ? stopping() : goodReply(node, request));
  await t.notThrowsAsync(settled(here, here.client.put(KEY, 1)));

  here.cluster.script = stopping;
  const error = await settled(here, fails(t, here.client.put(KEY, 2), 'UNAVAILABLE'));
  t.true(error.definite);
});
