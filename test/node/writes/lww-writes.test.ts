import test from 'ava';
import { versionOf } from '../../../src/core/register/version.js';
import { putOperation, text } from '../../core/register/operations.js';
import { TestCluster } from '../test-cluster.js';
import { isAccept } from '../fake-network.js';

const LWW = { form: 'lww', level: 'ONE' } as const;

test('a write at ONE returns after one durable copy and replicates in the background', (t) => {
  const cluster = new TestCluster({ policy: 'PC/EL' });
  const key = cluster.key('n1');
  for (const node of ['n2', 'n3']) cluster.of(node).store.holdWrites = true;
  const reply = cluster.mutated(cluster.put('n1', key, 'v', LWW));
  t.like(reply.receipt, {
    guarantee: 'eventual',
    rounds: 0,
    durableCopies: 1,
    acks: 1,
    required: 1,
    superseded: false,
  });
  t.is(reply.existed, null);
  for (const node of ['n2', 'n3']) cluster.of(node).store.release();
  cluster.timeline.settle();
  for (const { store } of cluster.members.values()) t.is(text(store.records.get(key)?.state?.value ?? null), 'v');
});

test('a write at ONE waits until it is durable locally', (t) => {
  const cluster = new TestCluster({ policy: 'PC/EL' });
  const key = cluster.key('n1');
  for (const { store } of cluster.members.values()) store.holdWrites = true;
  const answer = cluster.put('n1', key, 'v', LWW);
  cluster.timeline.advance(100);
  t.deepEqual(answer.replies, []);
  cluster.of('n1').store.release();
  t.is(cluster.mutated(answer).receipt.acks, 1);
});

test('under a low-latency (EL) policy, QUORUM waits for a majority and reports the quorum guarantee', (t) => {
  const cluster = new TestCluster({ policy: 'PC/EL' });
  const key = cluster.key('n1');
  const write = cluster.mutated(cluster.put('n1', key, 'v', { form: 'lww', level: 'QUORUM' }));
  t.like(write.receipt, { guarantee: 'quorum', rounds: 1, durableCopies: 2, acks: 2, required: 2 });
  const read = cluster.value(cluster.get('n3', key, { level: 'QUORUM' }));
  t.like(read.receipt, { guarantee: 'quorum', acks: 2, required: 2 });
  t.is(text(read.value), 'v');
});

test('under a low-latency (EL) policy, the default level is ONE, with eventual consistency', (t) => {
  const cluster = new TestCluster({ policy: 'PC/EL' });
  const key = cluster.key('n1');
  t.like(cluster.mutated(cluster.put('n1', key, 'v', { form: 'lww' })).receipt, {
    level: 'ONE',
    guarantee: 'eventual',
  });
  t.like(cluster.value(cluster.get('n1', key)).receipt, { level: 'ONE', guarantee: 'eventual' });
});

test('under a consistent (EC) policy, a write at ONE guarantees only eventual consistency', (t) => {
  const cluster = new TestCluster();
  const reply = cluster.mutated(cluster.put('n1', cluster.key('n1'), 'v', LWW));
  t.is(reply.receipt.guarantee, 'eventual');
});

test('a read of divergent replicas counts replies and copies of the returned value separately', (t) => {
  const cluster = new TestCluster({ policy: 'PC/EL' });
  const key = cluster.key('n1');
  cluster.network.passes = ({ frame }) => !isAccept(frame);
  cluster.mutated(cluster.put('n1', key, 'v', LWW));
  const read = cluster.value(cluster.get('n2', key, { level: 'QUORUM' }));
  t.like(read.receipt, { acks: 2, required: 2, durableCopies: 1, guarantee: 'quorum' });
});

test('the last writer wins: an older write is superseded, and its receipt says so', (t) => {
  const cluster = new TestCluster({ policy: 'PC/EL' });
  const key = cluster.key('n1');
  const older = putOperation(cluster.opTime(), 'older', { form: 'lww' });
  cluster.mutated(cluster.put('n1', key, 'newer', { form: 'lww', level: 'ALL' }));
  const reply = cluster.mutated(cluster.mutate('n2', key, older, { level: 'QUORUM' }));
  t.like(reply.receipt, { superseded: true, durableCopies: 0, acks: 2 });
  t.is(text(cluster.value(cluster.get('n3', key)).value), 'newer');
});

test('the answer "superseded" waits until the newer state is durable', (t) => {
  const cluster = new TestCluster({ policy: 'PC/EL' });
  const key = cluster.key('n1');
  const older = putOperation(cluster.opTime(), 'older', { form: 'lww' });
  for (const { store } of cluster.members.values()) store.holdWrites = true;
  cluster.put('n1', key, 'newer', LWW);
  cluster.timeline.settle();
  const answer = cluster.mutate('n1', key, older, { level: 'ONE' });
  cluster.timeline.advance(100);
  t.deepEqual(answer.replies, []);
  cluster.of('n1').store.release();
  t.true(cluster.mutated(answer).receipt.superseded);
});

test('a retried last-writer-wins write keeps its version', (t) => {
  const cluster = new TestCluster({ policy: 'PC/EL' });
  const key = cluster.key('n1');
  const operation = putOperation(cluster.opTime(), 'v', { form: 'lww' });
  const first = cluster.mutated(cluster.mutate('n1', key, operation, { level: 'ONE' }));
  const again = cluster.mutated(cluster.mutate('n2', key, operation, { level: 'ALL' }));
  t.deepEqual(first.version, versionOf(operation.id, 0));
  t.deepEqual(again.version, first.version);
  t.like(again.receipt, { durableCopies: 3, superseded: false });
});

test('a last-writer-wins write blocked by a Paxos promise uses consensus and reports the quorum guarantee', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const operation = putOperation(cluster.opTime(), 'v', { form: 'lww' });
  cluster.network.passes = ({ frame }) => !isAccept(frame);
  cluster.network.passes = ({ from, frame }) => from !== 'n3' || frame.kind === 'prepare' || frame.kind === 'heartbeat';
  const prepared = cluster.put('n3', key, 'never', { timeoutMs: 60, expect: versionOf(operation.id, 7) });
  cluster.timeline.advance(100);
  t.is(prepared.replies[0]?.kind, 'error');
  cluster.network.passes = () => true;
  const reply = cluster.mutated(cluster.mutate('n1', key, operation, { level: 'QUORUM' }));
  t.is(reply.receipt.guarantee, 'quorum');
  t.is(text(cluster.value(cluster.get('n2', key)).value), 'v');
});

test('an operation that follows a last-writer-wins write guarantees only quorum, even on a retry', (t) => {
  const cluster = new TestCluster({ policy: 'PA/EC' });
  const key = cluster.key('n1');
  cluster.mutated(cluster.put('n2', key, 'lww', { form: 'lww', level: 'ALL' }));
  t.is(cluster.value(cluster.get('n3', key)).receipt.guarantee, 'quorum');
  const operation = putOperation(cluster.opTime(), 'strong');
  t.is(cluster.mutated(cluster.mutate('n1', key, operation)).receipt.guarantee, 'quorum');
  t.is(cluster.mutated(cluster.mutate('n1', key, operation)).receipt.guarantee, 'quorum');
  t.is(cluster.written('n1', key, 'stronger').receipt.guarantee, 'linearizable');
  t.is(cluster.value(cluster.get('n3', key)).receipt.guarantee, 'linearizable');
});

test('a conditional write is never sent as a last-writer-wins write', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  cluster.written('n1', key, 'v');
  for (const form of ['lww', 'blind'] as const) {
    const answer = cluster.put('n1', key, 'w', { form, level: 'ONE', expect: 'absent' });
    t.like(cluster.error(answer), { code: 'INVALID_ARGUMENT', definite: true });
  }
  t.is(text(cluster.value(cluster.get('n2', key)).value), 'v');
});
