/** When the keys of a node that leaves are copied. All nodes are new here, and so in their slow start. */
import test from 'ava';
import { GIVING_BUSY_CALLS_PER_SECOND, SLOW_START_MS } from '../../../src/core/defaults.js';
import { TestCluster } from '../test-cluster.js';

const TURN_MS = 20;

/** How long n4 takes to leave while it coordinates so many writes for each of the others, which serve them only as replicas. */
function leavingMs(callsPerSecond: number): number {
  const cluster = new TestCluster({ nodes: ['n1', 'n2', 'n3', 'n4'] });
  for (let count = 0; count < 100; count += 1) cluster.reply(cluster.put('n1', cluster.key(), 'kept'));
  const keys = Array.from({ length: (callsPerSecond * TURN_MS) / 1_000 }, () => [
    cluster.key('n4', 'n1', 'n2'),
    cluster.key('n4', 'n3'),
  ]).flat();
  const turn = (): void => {
    for (const key of keys) cluster.put('n4', key, 'again');
    cluster.timeline.advance(TURN_MS);
  };
  for (let ms = 0; ms < 1_000; ms += TURN_MS) turn();
  const { node } = cluster.of('n1');
  node.changeMembers({ kind: 'remove', node: 'n4' }, () => undefined);
  let ms = 0;
  for (; ms < 2 * SLOW_START_MS && node.layout.nodes.includes('n4'); ms += TURN_MS) turn();
  return ms;
}

test('in an idle cluster keys are copied at once, however new its nodes are', (t) => {
  t.true(leavingMs(0) < SLOW_START_MS / 10);
});

test('in a busy one copies wait for the end of the slow start, and no longer', (t) => {
  const ms = leavingMs(GIVING_BUSY_CALLS_PER_SECOND);
  t.true(ms > 0.8 * SLOW_START_MS && ms < 1.2 * SLOW_START_MS, `${ms} ms`);
});
