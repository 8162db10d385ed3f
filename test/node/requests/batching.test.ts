/** Tests the batching of one event loop iteration's reads and writes into frames. */
import test from 'ava';
import { ATTEMPT_TIMEOUT_MS, LARGE_VALUE_BYTES } from '../../../src/core/defaults.js';
import type { OwnerWriteFrame } from '../../../src/ports/peers.js';
import { text } from '../../core/register/operations.js';
import { isAccept, type Sent } from '../fake-network.js';
import { TestCluster, type Answer } from '../test-cluster.js';

const MANY = 20;

function keysOf(cluster: TestCluster, count = MANY): string[] {
  const keys = Array.from({ length: count }, () => cluster.key('n1'));
  for (const key of keys) cluster.written('n1', key, 'before', 'ALL');
  cluster.timeline.settle();
  cluster.network.log.length = 0;
  return keys;
}

function putAll(cluster: TestCluster, keys: readonly string[], value: string): Answer[] {
  return keys.map((key) => cluster.put('n1', key, value, { level: 'QUORUM' }));
}

function ownerWritesTo(cluster: TestCluster, node: string): OwnerWriteFrame[] {
  const isOwnerWrite = ({ to, frame }: Sent): boolean => to === node && frame.kind === 'ownerWrite';
  return cluster.network.log.filter(isOwnerWrite).map(({ frame }) => frame as OwnerWriteFrame);
}

test('a batch of writes is sent to both peers as the same encoded frame', (t) => {
  const cluster = new TestCluster();
  const keys = keysOf(cluster);
  const answers = putAll(cluster, keys, 'v');
  for (const answer of answers)
    t.like(cluster.mutated(answer).receipt, { guarantee: 'linearizable', rounds: 1, acks: 2, durableCopies: 2 });
  const [first, ...more] = ownerWritesTo(cluster, 'n2');
  t.is(first?.messages.length, MANY);
  t.deepEqual(more, []);
  t.is(ownerWritesTo(cluster, 'n3')[0]?.packed, first?.packed);
  cluster.timeline.settle();
  for (const { store } of cluster.members.values()) t.is(text(store.records.get(keys[0]!)?.state?.value ?? null), 'v');
});

test('several writes of one key in a frame are applied in order, each under its own ballot', (t) => {
  const cluster = new TestCluster();
  const [key] = keysOf(cluster, 1);
  const answers = putAll(cluster, [key!, key!, key!], 'v').map((answer) => cluster.mutated(answer));
  t.is(new Set(answers.map(({ accepted }) => accepted.sub)).size, 3);
  t.is(ownerWritesTo(cluster, 'n2').length, 1);
});

test('concurrent large and small writes to one key are logged in the order they were applied', (t) => {
  const [small, large] = ['small', 'large'.padEnd(LARGE_VALUE_BYTES + 1)];
  for (const values of [
    [small, large, small],
    [large, small, large],
  ]) {
    const cluster = new TestCluster();
    const [key] = keysOf(cluster, 1);
    const answers = values.flatMap((value) => putAll(cluster, [key!], value));
    const { accepted } = answers.map((answer) => cluster.mutated(answer)).at(-1)!;
    cluster.timeline.settle();
    for (const { store } of cluster.members.values()) t.deepEqual(store.records.get(key!)?.accepted, accepted);
  }
});

test('a replica that missed a write receives the whole record and can then apply batched writes again', (t) => {
  const cluster = new TestCluster();
  const keys = keysOf(cluster);
  cluster.network.passes = ({ to, frame }) => to !== 'n3' || !isAccept(frame);
  for (const answer of putAll(cluster, keys.slice(0, 1), 'missed')) cluster.mutated(answer);
  cluster.network.passes = () => true;
  cluster.network.log.length = 0;
  for (const answer of putAll(cluster, keys, 'next')) cluster.mutated(answer);
  cluster.timeline.settle();
  const named = cluster.network.log.flatMap(({ from, frame }) =>
    from === 'n3' && frame.kind === 'agreed' ? frame.exceptions : [],
  );
  t.deepEqual(named, [0]);
  t.is(text(cluster.of('n3').store.records.get(keys[0]!)?.state?.value ?? null), 'next');
  cluster.network.log.length = 0;
  for (const answer of putAll(cluster, keys, 'last')) cluster.mutated(answer);
  cluster.timeline.settle();
  t.false(
    cluster.network.log.some(({ frame }) => frame.kind === 'accept'),
    'every replica has the previous state of each key',
  );
});

test('with one replica down, a write waits until the lagging replica accepts the full state', (t) => {
  const cluster = new TestCluster();
  const [key] = keysOf(cluster, 1);
  cluster.network.passes = ({ to, frame }) => to !== 'n3' || !isAccept(frame);
  cluster.mutated(cluster.put('n1', key!, 'missed'));
  cluster.network.passes = ({ to, frame }) => frame.kind === 'heartbeat' || (to !== 'n2' && frame.kind !== 'accept');
  const answer = cluster.put('n1', key!, 'next');
  cluster.timeline.advance(ATTEMPT_TIMEOUT_MS / 2);
  t.deepEqual(answer.replies, []);
  cluster.network.passes = ({ to }) => to !== 'n2';
  t.is(cluster.mutated(answer).receipt.guarantee, 'linearizable');
});

test('writes in a lost frame are retried individually with the same operation IDs', (t) => {
  const cluster = new TestCluster();
  const keys = keysOf(cluster, 3);
  cluster.network.passes = ({ frame }) => frame.kind !== 'ownerWrite';
  const answers = putAll(cluster, keys, 'v').map((answer) => cluster.mutated(answer));
  for (const { receipt } of answers) t.true(receipt.replayed || receipt.rounds > 1);
  cluster.network.passes = () => true;
  for (const key of keys) t.is(text(cluster.value(cluster.get('n1', key)).value), 'v');
});

test('a batch of reads queries one peer in one frame, and only mismatches are read again', (t) => {
  const cluster = new TestCluster();
  const keys = keysOf(cluster);
  const read = (): (string | null)[] =>
    keys.map((key) => cluster.get('n1', key, { level: 'QUORUM' })).map((answer) => text(cluster.value(answer).value));
  t.deepEqual(
    read(),
    keys.map(() => 'before'),
  );
  t.deepEqual(cluster.requestKinds(), ['compare']);
  cluster.network.passes = ({ from, frame }) => from !== 'n1' || !isAccept(frame);
  t.is(cluster.error(cluster.put('n1', keys[0]!, 'here alone', { timeoutMs: 100 })).code, 'OUTCOME_UNKNOWN');
  cluster.network.passes = () => true;
  cluster.network.log.length = 0;
  t.deepEqual(
    read(),
    keys.map((_, index) => (index === 0 ? 'here alone' : 'before')),
  );
  const asked = cluster.network.log.flatMap(({ frame }) => (frame.kind === 'read' ? frame.messages : []));
  t.deepEqual([...new Set(asked.map(({ key }) => key))], [keys[0]]);
});

test('each peer receives one frame with the keys that it replicates', (t) => {
  const cluster = new TestCluster({ nodes: ['n1', 'n2', 'n3', 'n4', 'n5'] });
  const replicas = [
    ['n1', 'n2'],
    ['n1', 'n3'],
    ['n1', 'n4'],
    ['n1', 'n5'],
    ['n1', 'n2'],
  ];
  const keys = replicas.map((first) => cluster.key(...first));
  for (const key of keys) cluster.written('n1', key, 'before', 'ALL');
  cluster.timeline.settle();
  cluster.network.log.length = 0;
  for (const answer of putAll(cluster, keys, 'v')) cluster.mutated(answer);
  const sent = cluster.network.log.flatMap(({ to, frame }) =>
    frame.kind === 'ownerWrite' ? [{ to, keys: frame.messages.map(({ key }) => key) }] : [],
  );
  const kept = ['n2', 'n3', 'n4', 'n5'].map((to) => ({
    to,
    keys: keys.filter((key) => cluster.replicasOf(key).includes(to)),
  }));
  t.deepEqual(
    sent.sort((a, b) => (a.to < b.to ? -1 : 1)),
    kept,
  );
  cluster.network.log.length = 0;
  for (const answer of keys.map((key) => cluster.get('n1', key, { level: 'QUORUM' })))
    t.deepEqual(cluster.value(answer).receipt.guarantee, 'linearizable');
  const asked = cluster.network.log.flatMap(({ frame }) => (frame.kind === 'compare' ? frame.messages : []));
  t.deepEqual(asked.map(({ key }) => key).sort(), [...keys].sort(), 'one other replica of each key');
});

test('reads that wait for a slow replica are retried on the others as one batch', (t) => {
  const cluster = new TestCluster();
  const keys = keysOf(cluster);
  let slow: string | undefined;
  cluster.network.passes = ({ to, frame }) => frame.kind !== 'compare' || to !== (slow ??= to);
  for (const answer of keys.map((key) => cluster.get('n1', key, { level: 'QUORUM' }))) {
    const { guarantee, replicas } = cluster.value(answer).receipt;
    t.deepEqual([guarantee, replicas.length, replicas.includes(slow!)], ['linearizable', 2, false]);
  }
  t.false(cluster.requestKinds().includes('read'));
});

test('quorum reads are spread evenly over the other replicas in a cluster with more nodes than replicas', (t) => {
  const nodes = Array.from({ length: 9 }, (_, index) => `n${index + 1}`);
  const zones = Object.fromEntries(nodes.map((node, index) => [node, `zone${index % 3}`]));
  let unit = 0.5;
  const cluster = new TestCluster({ nodes, zones, unit: () => unit });
  const [key] = keysOf(cluster, 1);
  for (unit = 0; unit < 1; unit += 1 / 64) cluster.value(cluster.get('n1', key!, { level: 'QUORUM' }));
  const readsOf = (peer: string) =>
    cluster.network.log.filter(({ to, frame }) => to === peer && frame.kind === 'compare').length;
  t.deepEqual(cluster.replicasOf(key!).slice(1).map(readsOf), [32, 32]);
});
