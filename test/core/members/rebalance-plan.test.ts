import test from 'ava';
import { addressesOf } from '../../node/test-cluster.js';
import {
  withNextPhase,
  withStepCancelled,
  withChange,
  type Layout,
  type LayoutChange,
} from '../../../src/core/members/rebalance-plan.js';

function layoutOf(nodes: readonly string[], replicas = 3): Layout {
  return { nodes, replicas, addresses: addressesOf(nodes), goal: null, move: null };
}

const add = (node: string): LayoutChange => ({ kind: 'add', node, at: addressesOf([node])[node]! });

/** Lists each stage of a rebalance as `nodes/replicas`, with ~ for the bulk copy and ! for the final catch-up. */
function wayOf(layout: Layout, ...changes: readonly LayoutChange[]): string[] {
  let at = layout;
  for (const change of changes) {
    const next = withChange(at, change);
    if (typeof next === 'string') return [next];
    at = next;
  }
  const way = [];
  for (let steps = 0; at.goal !== null || at.move !== null; steps += 1) {
    if (steps > 50) throw new Error('the rebalance does not terminate');
    at = withNextPhase(at);
    const { nodes, replicas, move } = at;
    way.push(`${nodes.join(' ')}/${replicas}${move === null ? '' : move.isSettling ? '!' : '~'}`);
  }
  return way;
}

test('a rebalance step runs a bulk copy and a final catch-up before it takes effect', (t) => {
  t.deepEqual(wayOf(layoutOf(['n1', 'n2', 'n3']), add('n4')), ['n1 n2 n3/3~', 'n1 n2 n3/3!', 'n1 n2 n3 n4/3']);
  const way = wayOf(layoutOf(['n1', 'n2', 'n3', 'n4']), { kind: 'remove', node: 'n1' });
  t.deepEqual(way, ['n1 n2 n3 n4/3~', 'n1 n2 n3 n4/3!', 'n2 n3 n4/3']);
});

test('queued changes run one node at a time, joins first', (t) => {
  const held = wayOf(layoutOf(['n1', 'n2', 'n3']), add('n4'), { kind: 'remove', node: 'n1' }).filter(
    (step) => !/[~!]/.test(step),
  );
  t.deepEqual(held, ['n1 n2 n3 n4/3', 'n2 n3 n4/3']);
});

test('a membership change is idempotent, and reverting it moves no keys', (t) => {
  const before = layoutOf(['n1', 'n2', 'n3']);
  const going = withChange(before, add('n4')) as Layout;
  t.is(withChange(going, add('n4')), going);
  t.deepEqual(withChange(going, { kind: 'remove', node: 'n4' }), before, "the node's address is removed too");
});

const TAKEN_BACK: readonly (readonly [LayoutChange, LayoutChange])[] = [
  [add('n5'), { kind: 'remove', node: 'n5' }],
  [{ kind: 'remove', node: 'n4' }, add('n4')],
  [
    { kind: 'replicas', replicas: 4 },
    { kind: 'replicas', replicas: 3 },
  ],
];

for (const [change, back] of TAKEN_BACK)
  test(`reverting ${change.kind} during a rebalance restores the original layout`, (t) => {
    const before = layoutOf(['n1', 'n2', 'n3', 'n4']);
    const copying = withNextPhase(withChange(before, change) as Layout);
    for (const moving of [copying, withNextPhase(copying)]) t.deepEqual(withChange(moving, back), before);
  });

test('a running rebalance step continues when another membership change is requested or reverted', (t) => {
  const moving = withNextPhase(
    withChange(layoutOf(['n1', 'n2', 'n3', 'n4']), { kind: 'remove', node: 'n1' }) as Layout,
  );
  const more = withChange(moving, add('n5')) as Layout;
  t.is(more.move, moving.move);
  t.deepEqual(withChange(more, { kind: 'remove', node: 'n5' }), moving);
});

test('a cancelled join does not block the next one', (t) => {
  const moving = withNextPhase(withChange(layoutOf(['n1', 'n2', 'n3']), add('n4')) as Layout);
  const way = wayOf(moving, add('n5'), { kind: 'remove', node: 'n4' });
  t.deepEqual(way, ['n1 n2 n3/3~', 'n1 n2 n3/3!', 'n1 n2 n3 n5/3']);
});

test('a cancelled rebalance step keeps its target membership and restarts', (t) => {
  const going = withNextPhase(withNextPhase(withChange(layoutOf(['n1', 'n2', 'n3']), add('n4')) as Layout));
  t.true(going.move?.isSettling);
  const off = withStepCancelled(going);
  t.is(off.move, null);
  t.deepEqual(wayOf(off), ['n1 n2 n3/3~', 'n1 n2 n3/3!', 'n1 n2 n3 n4/3']);
});

test('the replication factor of a one-node cluster grows with each join, up to three', (t) => {
  const held = wayOf(layoutOf(['n1'], 1), add('n2')).filter((step) => !/[~!]/.test(step));
  t.deepEqual(held, ['n1 n2/2']);
});

test('an impossible membership change returns the reason', (t) => {
  const three = layoutOf(['n1', 'n2', 'n3']);
  t.regex(withChange(three, { kind: 'replicas', replicas: 4 }) as string, /need as many nodes, but the cluster has 3/);
  const thirty = layoutOf(Array.from({ length: 30 }, (_, index) => `n${index + 1}`));
  t.regex(withChange(thirty, { kind: 'replicas', replicas: 10 }) as string, /at most 9 replicas/);
  t.regex(withChange(thirty, add('n31')) as string, /at most 30 nodes/);
  t.regex(withChange(layoutOf(['n1'], 1), { kind: 'remove', node: 'n1' }) as string, /n1 is the last node/);
  t.regex(
    withChange(layoutOf(['n1', 'n2'], 1), { kind: 'remove', node: 'n1' }) as string,
    /some keys would have no majority, since each has 1 replica/,
  );
});
