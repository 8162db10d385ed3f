/**
 * Tests that a decommission postpones copying keys while nodes are warming up after startup, as all nodes of a new
 * cluster are.
 */
import test from 'ava';
import { TRANSFER_BUSY_CALLS_PER_SECOND, SLOW_START_MS } from '../../../src/core/defaults.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { MembershipHandler } from '../../../src/node/members/membership-handler.js';
import { TestCluster } from '../test-cluster.js';
import { Timeline } from '../timeline.js';

const TURN_MS = 20;

/** Measures how long decommissioning n4 takes while it coordinates writes that load the other replicas. */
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

test('an idle cluster starts rebalancing immediately, even while its nodes are warming up', (t) => {
  t.true(leavingMs(0) < SLOW_START_MS / 10);
});

test('a busy cluster postpones rebalancing only until its nodes have warmed up', (t) => {
  const ms = leavingMs(2 * TRANSFER_BUSY_CALLS_PER_SECOND);
  t.true(ms > 0.8 * SLOW_START_MS && ms < 1.2 * SLOW_START_MS, `${ms} ms`);
});

/** Measures how long a busy node declines to copy n4's keys to n1 while the given node never finishes warming up. */
function declinedMs(cold: string, { votes = true, isSettling = false } = {}): number {
  const timeline = new Timeline();
  const move = { to: { nodes: ['n1', 'n2', 'n3'], replicas: 3 }, isSettling };
  const ring = new Ring({ nodes: ['n1', 'n2', 'n3', 'n4'], replicas: 3, move });
  const links = { isVoter: () => votes, isUp: () => true, isCold: (node: string) => node === cold };
  let given = 0;
  const answers = new MembershipHandler({
    ring,
    context: { clock: timeline.clock(), links },
    members: { config: { layout: { move } }, votes: true },
    throttle: { isBusy: true },
    epoch: () => 1,
    others: () => (given += 1),
  } as unknown as ConstructorParameters<typeof MembershipHandler>[0]);
  answers.onVoting();
  timeline.advance(SLOW_START_MS);
  const groups = ring.arcs.filter(({ learners }) => learners.includes('n1')).map(({ group }) => group);
  for (let ms = 0; ms < 10 * SLOW_START_MS; ms += 1_000) {
    answers.answer('n1', { kind: 'roots', groups }, () => undefined);
    if (given > 0) return ms;
    timeline.advance(1_000);
  }
  return Infinity;
}

test('a crash-looping node delays a rebalance for a limited time, and not at all if it is being removed', (t) => {
  t.is(declinedMs('n3'), 2 * SLOW_START_MS);
  t.is(declinedMs('n4'), 0);
});

test('rebalance transfers are not postponed while keys are short of a voting replica', (t) => {
  t.is(declinedMs('n3', { isSettling: true }), 0);
  t.is(declinedMs('n1', { votes: false }), 0);
});
