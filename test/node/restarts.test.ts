/** Readiness after a start, and the graceful stop. */
import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { PROBATION_MAX_MS } from '../../src/core/defaults.js';
import { TestCluster } from './test-cluster.js';

const FIVE = ['n1', 'n2', 'n3', 'n4', 'n5'];

/** Advances time until the condition holds, and returns how long that took. */
async function timeUntil({ timeline }: TestCluster, condition: () => boolean, limitMs = 20_000): Promise<number> {
  const startMs = timeline.nowMs;
  while (!condition()) {
    if (timeline.nowMs - startMs > limitMs) throw new Error(`still false after ${limitMs} ms: ${String(condition)}`);
    timeline.advance(20);
    await setImmediate();
  }
  return timeline.nowMs - startMs;
}

function stop(cluster: TestCluster, id: string): () => boolean {
  let isStopped = false;
  void cluster
    .of(id)
    .node.stop()
    .then(() => (isStopped = true));
  return () => isStopped;
}

for (const [from, to] of [
  ['n1', 'n5'],
  ['n5', 'n1'],
] as const)
  test(`a started node is not ready while the link from ${from} to ${to} is missing`, async (t) => {
    const cluster = new TestCluster({ nodes: FIVE });
    const { node } = cluster.of('n1');
    cluster.network.close(from, to);
    cluster.timeline.advance(5_000);
    t.true(node.canServe());
    t.like(node.stats(), { ready: false, notReadyReason: 'the node is waiting for links to and from n5' });
    cluster.network.connect(from, to);
    await timeUntil(cluster, () => node.ready(), 1_000);
    t.true(node.reaches('n5') && cluster.of('n5').node.reaches('n1'));
  });

test('a started node is not ready while a peer has its link on probation', async (t) => {
  const cluster = new TestCluster();
  for (let failures = 0; failures < 5; failures += 1) {
    cluster.network.close('n3', 'n1');
    cluster.network.connect('n3', 'n1');
  }
  cluster.timeline.advance(PROBATION_MAX_MS / 2);
  t.false(cluster.of('n3').node.reaches('n1'));
  await timeUntil(cluster, () => cluster.of('n1').node.ready(), PROBATION_MAX_MS);
  t.true(cluster.of('n3').node.reaches('n1'));
});

test('a started node becomes ready although a peer is down', async (t) => {
  const cluster = new TestCluster();
  cluster.network.isolate('n3');
  t.true((await timeUntil(cluster, () => cluster.of('n1').node.ready())) <= 3_100);
});

test('a started node stops waiting for a link that works in one direction only', async (t) => {
  const cluster = new TestCluster();
  cluster.network.close('n3', 'n1');
  t.true((await timeUntil(cluster, () => cluster.of('n1').node.ready())) <= 10_100);
});

test('a node refuses as starting, until it finds that the peers that it needs are missing', (t) => {
  const cluster = new TestCluster({ startsNodes: false });
  cluster.of('n1').node.start();
  t.like(cluster.error(cluster.get('n1', 'k')), { reason: 'starting', missing: undefined });
  cluster.timeline.advance(2_500);
  t.like(cluster.error(cluster.get('n1', 'k')), { reason: undefined, missing: ['n2', 'n3'] });
});

test('a ready node stays ready while a peer stops and returns', async (t) => {
  const cluster = new TestCluster();
  const { node } = cluster.of('n1');
  await timeUntil(cluster, () => node.ready());
  for (const change of ['isolate', 'reconnect'] as const) {
    cluster.network[change]('n3');
    t.true(node.ready());
    cluster.timeline.advance(100);
    t.true(node.ready());
  }
});

test('peers forward nothing to a node that has announced its stop, but still count its vote', (t) => {
  const cluster = new TestCluster({ nodes: FIVE });
  const key = cluster.key('n1', 'n2', 'n3');
  stop(cluster, 'n1');
  cluster.timeline.settle();
  for (const id of ['n2', 'n5']) t.like(cluster.written(id, key, id, 'ALL').receipt, { coordinator: 'n2', acks: 3 });
  t.false(cluster.network.traffic.some(({ to, frame }) => to === 'n1' && frame.kind === 'forward'));
});

test('a forwarded request that a stopping node refuses goes to the next replica', (t) => {
  const cluster = new TestCluster({ nodes: FIVE });
  const key = cluster.key('n1', 'n2', 'n3');
  stop(cluster, 'n1');
  t.is(cluster.written('n5', key, 'v').receipt.coordinator, 'n2');
  t.is(cluster.value(cluster.get('n4', key)).receipt.coordinator, 'n2');
});

test('the refusal reaches the client if every replica is stopping', (t) => {
  const cluster = new TestCluster({ nodes: FIVE });
  const key = cluster.key('n1', 'n2', 'n3');
  for (const id of ['n1', 'n2', 'n3']) stop(cluster, id);
  t.like(cluster.error(cluster.put('n5', key, 'v')), { reason: 'stopping', definite: true });
});

test('a stopping node keeps its links open for a request that is still on its way', async (t) => {
  const cluster = new TestCluster({ nodes: FIVE });
  const key = cluster.key('n1', 'n2', 'n3');
  cluster.timeline.advance(500);
  cluster.network.delayMs = ({ to, frame }) => (to === 'n1' && frame.kind === 'forward' ? 200 : 0);
  const put = cluster.put('n5', key, 'v');
  cluster.timeline.settle();
  await timeUntil(cluster, stop(cluster, 'n1'));
  cluster.network.isolate('n1');
  t.is(cluster.mutated(put).receipt.coordinator, 'n2');
});

test('a node stops in bounded time although a request and its peers do not respond', async (t) => {
  const cluster = new TestCluster();
  cluster.timeline.advance(500);
  cluster.network.passes = ({ frame }) => frame.kind === 'heartbeat';
  const put = cluster.put('n1', cluster.key('n1'), 'v', { timeoutMs: 30_000 });
  cluster.timeline.settle();
  t.deepEqual(put.replies, []);
  t.true((await timeUntil(cluster, stop(cluster, 'n1'))) <= 7_100);
});

test('a node closes its links before it waits for its disk, which peers could keep busy', async (t) => {
  const cluster = new TestCluster();
  const { store, transport } = cluster.of('n1');
  store.holdWrites = true;
  cluster.written('n2', cluster.key('n2'), 'v');
  const isStopped = stop(cluster, 'n1');
  await timeUntil(cluster, () => transport.stopped);
  t.false(isStopped());
  store.holdWrites = false;
  store.release();
  await timeUntil(cluster, isStopped);
});
