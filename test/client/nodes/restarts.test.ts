/** How the client treats nodes that stop and start again, as in a rolling restart. */
import test from 'ava';
import { stopping } from '../../../src/core/requests/refusals.js';
import { connected, goodReply, keyOf, settled, type Connected } from '../client-fixture.js';
import { errorReply } from '../fake-cluster.js';

const KEY = keyOf(['n1', 'n2', 'n3']);

function stop({ cluster }: Connected, node: string): void {
  cluster.down.add(node);
  cluster.pipeTo(node).lose('stopped');
}

function start({ cluster }: Connected, node: string): void {
  cluster.down.delete(node);
  cluster.incarnations.set(node, '00000000000000cc');
}

test('the refusal of a stopping node does not use up an attempt', async (t) => {
  const here = await connected();
  let refusals = 2;
  here.cluster.script = (node, request) => {
    if (node === 'n1') return stopping();
    refusals -= 1;
    return refusals >= 0 ? errorReply('STALE_EPOCH') : goodReply(node, request);
  };
  await t.notThrowsAsync(settled(here, here.client.put(KEY, 1)));
});

test('when a node disconnects, the client skips the reconnect backoff of the others', async (t) => {
  const here = await connected();
  stop(here, 'n1');
  await here.clock.pass(20_000);
  const attempts = here.cluster.pipes.length;
  while (here.cluster.pipes.length === attempts) await here.clock.pass(10);
  await here.clock.turn();
  start(here, 'n1');
  stop(here, 'n2');
  await here.clock.pass(10);
  t.deepEqual(
    here.client.metrics().nodes.map((node) => node.connected),
    [true, false, true],
  );
});

for (const restarted of [
  ['n1', 'n2'],
  ['n1', 'n2', 'n3'],
])
  test(`open breakers do not fail a call after ${restarted.join(', ')} have restarted`, async (t) => {
    const here = await connected({ breaker: { callsMin: 1 }, hedge: false });
    here.cluster.script = () => undefined;
    const keys = [KEY, keyOf(['n2', 'n1', 'n3']), keyOf(['n3', 'n1', 'n2'])].slice(0, restarted.length);
    const interrupted = Promise.allSettled(keys.map((key) => here.client.put(key, 1, { timeoutMs: 50 })));
    await here.clock.pass(1);
    for (const node of restarted) stop(here, node);
    await settled(here, interrupted);
    for (const node of restarted) start(here, node);
    while (!here.client.metrics().nodes.every((node) => node.connected)) await here.clock.pass(10);
    t.like(
      here.client.breakers,
      restarted.map((node) => ({ node, state: { kind: 'open' } })),
    );
    here.cluster.script = goodReply;
    await t.notThrowsAsync(settled(here, here.client.put(KEY, 2)));
  });
