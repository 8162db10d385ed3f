/** Tests the errors for membership changes that cannot be committed. */
import test from 'ava';
import type { RefusedChange } from '../../../src/ports/admin.js';
import { isAccept } from '../fake-network.js';
import { addressesOf, TestCluster } from '../test-cluster.js';

/** Sends a concurrent add-node request to each of these nodes, for n4, n5 and so on. */
function answersOf(cluster: TestCluster, ...asked: string[]): (RefusedChange | undefined)[] {
  const answers: (RefusedChange | undefined)[] = [];
  for (const [index, id] of asked.entries()) {
    const node = `n${4 + index}`;
    const change = { kind: 'add', node, at: addressesOf([node])[node]! } as const;
    cluster.of(id).node.changeMembers(change, (refused) => answers.push(refused));
  }
  for (let ms = 0; ms < 15_000 && answers.length < asked.length; ms += 5) cluster.timeline.advance(5);
  return answers;
}

test('a membership change is rejected without a majority', (t) => {
  const cluster = new TestCluster();
  cluster.network.isolate('n1');
  t.deepEqual(answersOf(cluster, 'n1'), [
    {
      code: 'UNAVAILABLE',
      reason:
        'too few nodes have answered. Start n2, n3, or see "fulcrum members --accept-loss" if their disks are lost',
    },
  ]);
});

test('an unconfirmed membership change is reported as unknown, not as failed', (t) => {
  const cluster = new TestCluster();
  let isSent = false;
  cluster.network.passes = ({ to, frame }) => {
    isSent ||= isAccept(frame);
    return !isSent || to !== 'n1';
  };
  t.like(answersOf(cluster, 'n1'), [{ code: 'OUTCOME_UNKNOWN' }]);
});

test('the second of two concurrent membership changes on one node reports the conflict', (t) => {
  const refused = answersOf(new TestCluster(), 'n1', 'n1').filter(Boolean);
  t.deepEqual(refused, [{ code: 'UNAVAILABLE', reason: 'a concurrent membership change was committed first' }]);
});

test('concurrent membership changes on two nodes both take effect, after a retry if necessary', (t) => {
  const cluster = new TestCluster();
  t.true(answersOf(cluster, 'n1', 'n2').includes(undefined));
  t.deepEqual(answersOf(cluster, 'n1', 'n2'), [undefined, undefined]);
  t.deepEqual(cluster.of('n3').node.layout.goal?.nodes.toSorted(), ['n1', 'n2', 'n3', 'n4', 'n5']);
});
