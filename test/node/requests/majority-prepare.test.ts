import test from 'ava';
import { ATTEMPT_TIMEOUT_MS } from '../../../src/core/defaults.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import type { CoordinatorContext } from '../../../src/node/requests/coordinator-context.js';
import { MajorityPrepare } from '../../../src/node/requests/majority-prepare.js';
import { NodeRanking } from '../../../src/node/peers/node-ranking.js';
import { PrepareQuorums } from '../../../src/node/requests/prepare-quorums.js';
import { TestCluster } from '../test-cluster.js';

/** Returns a cluster whose nodes have measured their round-trip times. */
function measuredCluster(): TestCluster {
  const cluster = new TestCluster();
  cluster.timeline.advance(2_000);
  cluster.network.log.length = 0;
  return cluster;
}

function receiversOf(cluster: TestCluster, kind: string): string[] {
  return cluster.network.traffic.filter(({ frame }) => frame.kind === kind).map(({ to }) => to);
}

test('a new key is prepared at a majority and accepted by all replicas', (t) => {
  const cluster = measuredCluster();
  t.is(cluster.written('n1', cluster.key('n1', 'n2'), 'a').receipt.rounds, 2);
  t.deepEqual(receiversOf(cluster, 'prepare'), ['n2']);
  t.deepEqual(receiversOf(cluster, 'accept').sort(), ['n2', 'n3']);
});

test('a prepare reaches the remaining replica if the chosen one is silent, which is then avoided', (t) => {
  const cluster = measuredCluster();
  cluster.network.passes = ({ to, frame }) => to !== 'n2' || frame.kind !== 'prepare';
  const answer = cluster.put('n1', cluster.key('n1', 'n2'), 'a');
  t.like(cluster.reply(answer, ATTEMPT_TIMEOUT_MS / 5), { kind: 'mutated', receipt: { rounds: 2 } });
  cluster.written('n1', cluster.key('n1', 'n2'), 'b');
  t.deepEqual(receiversOf(cluster, 'prepare'), ['n2', 'n3', 'n3']);
});

test('a prepare reaches the remaining replica at once if the link to the chosen one is lost', (t) => {
  const cluster = measuredCluster();
  const answer = cluster.put('n1', cluster.key('n1', 'n2'), 'a');
  cluster.network.disconnect('n1', 'n2');
  t.like(cluster.reply(answer, 0), { kind: 'mutated', receipt: { rounds: 2 } });
});

test('a write with an opId takes two-phase consensus only to create its idempotency record', (t) => {
  const cluster = measuredCluster();
  const key = cluster.key('n1', 'n2');
  cluster.written('n1', key, 'a');
  for (let i = 0; i < 20; i += 1)
    cluster.mutated(cluster.put('n1', key, 'b', { idempotencyKey: `op-${i}`, form: 'consensus' }));
  cluster.timeline.advance(100);
  t.like(cluster.of('n1').node.stats(), { slowRounds: 1 + 20, ownerRounds: 2 * 20 });
});

test('the creator of an idempotency record owns it even if its primary has promised', (t) => {
  const cluster = measuredCluster();
  cluster.network.passes = ({ to, frame }) => to !== 'n3' || frame.kind !== 'prepare';
  const key = cluster.key('n1', 'n2');
  cluster.written('n1', key, 'a');
  for (let i = 0; i < 20; i += 1)
    cluster.mutated(cluster.put('n1', key, 'b', { idempotencyKey: `op-${i}`, form: 'consensus' }));
  cluster.timeline.advance(100);
  t.like(cluster.of('n1').node.stats(), { slowRounds: 1 + 20, ownerRounds: 2 * 20 });
});

test('a busy node creates idempotency records without a prepare round although its peers were late', (t) => {
  const cluster = measuredCluster();
  const key = cluster.key('n1', 'n2');
  for (const late of ['n2', 'n3']) {
    cluster.network.passes = ({ to, frame }) => to !== late || frame.kind !== 'prepare';
    cluster.written('n1', late === 'n2' ? key : cluster.key('n1', 'n2'), 'a');
  }
  const put = (_: unknown, i: number) => cluster.put('n1', key, 'b', { idempotencyKey: `op-${i}`, form: 'consensus' });
  for (const answer of Array.from({ length: 20 }, put)) cluster.mutated(answer);
  t.is(cluster.of('n1').node.stats().slowRounds, 2);
});

test('a promise from a replica that was asked in a later epoch does not count', (t) => {
  const links = { epochs: { policy: 0, config: 0 }, canSend: () => true, request: () => undefined };
  const context = {
    links,
    self: { node: 'a' },
    clock: { monotonicMs: () => 0 },
    ring: { isAt: () => true },
    replica: { handle: () => undefined },
  } as unknown as CoordinatorContext;
  const kinds: string[] = [];
  const message = { kind: 'prepare', key: 'k', ballot: NO_BALLOT } as const;
  const round = new MajorityPrepare(
    context,
    ['a', 'b', 'c'],
    ['a', 'b'],
    message,
    { onReply: (_, __, { kind }) => kinds.push(kind) },
    1,
  );
  const promise = {
    kind: 'promised',
    accepted: NO_BALLOT,
    state: null,
    maxOpTime: 0,
    incarnation: '',
    floor: NO_BALLOT,
  } as const;
  round.start();
  round.onReply(1, 'a', promise);
  links.epochs = { policy: 0, config: 1 };
  round.onReply(1, 'b', { kind: 'refused', code: 'STALE_EPOCH' });
  round.onReply(1, 'c', promise);
  t.deepEqual(kinds, ['promised', 'refused', 'refused']);
});

function quorumsOf(
  roundTripsMs: Record<string, number>,
  clock = { monotonicMs: () => 0 },
  behind = '',
): PrepareQuorums {
  const measured = (id: string) => ({ roundTripMs: roundTripsMs[id]!, clockOffsetMs: id === behind ? -600 : 0 });
  const links = {
    reachable: (id: string) => id in roundTripsMs,
    isCold: () => false,
    clocks: { measured },
    detector: {},
  };
  const ranking = new NodeRanking(links as never, { self: 'a', clock, ring: { zones: undefined } });
  return new PrepareQuorums('a', { ...links, ranking }, clock);
}

test('the majority consists of the nearest peers, without another primary unless the alternative is far', (t) => {
  t.deepEqual(quorumsOf({ b: 2, c: 1 }).of(['a', 'b', 'c']), ['a', 'c']);
  t.deepEqual(quorumsOf({ b: 2, c: 1 }).of(['c', 'a', 'b']), ['a', 'b']);
  t.deepEqual(quorumsOf({ b: 30, c: 1 }).of(['c', 'a', 'b']), ['a', 'c']);
  t.deepEqual(quorumsOf({ b: 4, c: 3, d: 2, e: 1 }).of(['a', 'b', 'c', 'd', 'e']), ['a', 'e', 'd']);
});

test('all replicas are asked if the peers are far or unreachable, or for a while after this node was late', (t) => {
  const replicas = ['a', 'b', 'c'];
  t.is(quorumsOf({ b: 80, c: 90 }).of(replicas), replicas);
  t.is(quorumsOf({}).of(replicas), replicas);
  let nowMs = 0;
  const quorums = quorumsOf({ b: 1, c: 2 }, { monotonicMs: () => nowMs });
  quorums.wasLate('a');
  t.is(quorums.of(replicas), replicas);
  nowMs = 1_000;
  t.deepEqual(quorums.of(replicas), ['a', 'b']);
});

test('a peer whose clock is too far behind is not chosen', (t) => {
  t.deepEqual(quorumsOf({ b: 1, c: 1 }, undefined, 'b').of(['a', 'b', 'c']), ['a', 'c']);
});
