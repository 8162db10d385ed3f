import test from 'ava';
import type { Level } from '../../../src/core/level.js';
import { putOperation, text } from '../../core/register/operations.js';
import { TestCluster, type ClusterOptions } from '../test-cluster.js';
import { isAccept } from '../fake-network.js';

/** Writes a key to all three nodes, then makes the given nodes unreachable from n1. */
function without(gone: readonly string[], options: ClusterOptions = {}): { cluster: TestCluster; key: string } {
  const cluster = new TestCluster(options);
  const key = cluster.key('n1');
  cluster.written('n1', key, 'v', 'ALL');
  cluster.timeline.advance(10);
  for (const node of gone) cluster.network.isolate(node);
  return { cluster, key };
}

const COMMON = { definite: true, retryable: true } as const;

for (const level of ['ONE', 'QUORUM', 'ALL'] as const) {
  test(`PC: ${level} is rejected immediately without a majority, naming the missing replicas`, (t) => {
    const { cluster, key } = without(['n2', 'n3']);
    const missing = cluster.replicasOf(key).filter((id) => id !== 'n1');
    for (const answer of [cluster.get('n1', key, { level }), cluster.put('n1', key, 'w', { level })]) {
      t.is(answer.replies.length, 1, 'answered in the same event loop iteration');
      t.like(cluster.error(answer), { ...COMMON, code: 'UNAVAILABLE', received: 1, missing });
    }
  });
}

test('PC: an allowStale read succeeds without a majority and guarantees eventual', (t) => {
  const { cluster, key } = without(['n2', 'n3']);
  const read = cluster.value(cluster.get('n1', key, { allowStale: true }));
  t.is(text(read.value), 'v');
  t.like(read.receipt, { guarantee: 'eventual', acks: 1, replicas: ['n1'], level: 'QUORUM', degraded: true });
});

test('with one of three nodes down, ONE and QUORUM succeed and the receipt names the missing replica', (t) => {
  const { cluster, key } = without(['n3']);
  for (const level of ['ONE', 'QUORUM'] as const) {
    t.deepEqual([...cluster.value(cluster.get('n1', key, { level })).receipt.missing], ['n3']);
    const write = cluster.mutated(cluster.put('n1', key, 'w', { level }));
    t.deepEqual([...write.receipt.missing], ['n3']);
    t.false(write.receipt.degraded);
  }
});

test('with one of three nodes down, ALL is rejected immediately, names that node and has no effect', (t) => {
  const { cluster, key } = without(['n3']);
  for (const answer of [cluster.get('n1', key, { level: 'ALL' }), cluster.put('n1', key, 'w', { level: 'ALL' })]) {
    t.is(answer.replies.length, 1);
    t.like(cluster.error(answer), { ...COMMON, code: 'UNAVAILABLE', required: 3, received: 2, missing: ['n3'] });
  }
  t.is(text(cluster.value(cluster.get('n1', key)).value), 'v');
});

test('a committed write at ALL fails with LEVEL_NOT_MET and names a replica that crashes', (t) => {
  const { cluster, key } = without([]);
  cluster.of('n3').store.holdWrites = true;
  const answer = cluster.put('n1', key, 'w', { level: 'ALL' });
  cluster.timeline.settle();
  t.deepEqual(answer.replies, []);
  cluster.network.isolate('n3');
  t.like(cluster.error(answer), {
    code: 'LEVEL_NOT_MET',
    definite: false,
    retryable: false,
    required: 3,
    received: 2,
    missing: ['n3'],
  });
  t.is(text(cluster.value(cluster.get('n2', key)).value), 'w');
});

test('a committed write at ALL fails with LEVEL_NOT_MET if a replica does not respond', (t) => {
  const { cluster, key } = without([]);
  cluster.network.passes = ({ to, frame }) => to !== 'n3' || !isAccept(frame);
  t.like(cluster.error(cluster.put('n1', key, 'w', { level: 'ALL' })), { code: 'LEVEL_NOT_MET', missing: ['n3'] });
});

for (const target of ['an existing', 'a new'])
  test(`a write at ALL to ${target} key waits for a slow replica until its own timeout`, (t) => {
    const { cluster, key } = without([]);
    cluster.of('n3').store.holdWrites = true;
    const answer = cluster.put('n1', target === 'a new' ? 'new' : key, 'w', { level: 'ALL', timeoutMs: 5_000 });
    cluster.timeline.advance(4_500);
    t.deepEqual(answer.replies, []);
    cluster.of('n3').store.holdWrites = false;
    cluster.of('n3').store.release();
    t.is(cluster.mutated(answer).receipt.acks, 3);
  });

test('a write at ALL that waits for a slow replica does not delay other writes to its key', (t) => {
  const { cluster, key } = without([]);
  cluster.of('n3').store.holdWrites = true;
  const answer = cluster.put('n1', key, 'w', { level: 'ALL', timeoutMs: 20_000 });
  cluster.timeline.advance(3_000);
  t.is(cluster.reply(cluster.put('n1', key, 'x'), 100).kind, 'mutated');
  t.like(cluster.error(answer), { code: 'LEVEL_NOT_MET', missing: ['n3'] });
});

test('a node receives requests again after it reconnects', (t) => {
  const { cluster, key } = without(['n3']);
  cluster.written('n1', key, 'w');
  cluster.network.reconnect('n3');
  cluster.timeline.advance(500);
  t.is(text(cluster.value(cluster.get('n3', key)).value), 'w');
  t.is(cluster.written('n1', key, 'x', 'ALL').receipt.acks, 3);
});

for (const policy of ['PA/EC', 'PA/EL'] as const) {
  const form = policy === 'PA/EC' ? 'blind' : 'lww';
  for (const level of ['QUORUM', 'ALL'] as const satisfies readonly Level[]) {
    test(`${policy}: an isolated node serves ${level} as degraded and eventual`, (t) => {
      const { cluster, key } = without(['n2', 'n3'], { policy });
      const write = cluster.mutated(cluster.put('n1', key, 'w', { level, form }));
      const missing = cluster.replicasOf(key).filter((id) => id !== 'n1');
      t.like(write.receipt, { degraded: true, guarantee: 'eventual', acks: 1, durableCopies: 1, missing });
      const read = cluster.value(cluster.get('n1', key, { level }));
      t.is(text(read.value), 'w');
      t.like(read.receipt, { degraded: true, guarantee: 'eventual', acks: 1, missing });
      t.is(read.receipt.required, write.receipt.required);
    });
  }

  test(`${policy}: a compare-and-set is rejected without a majority`, (t) => {
    const { cluster, key } = without(['n2', 'n3'], { policy });
    const answer = cluster.put('n1', key, 'w', { level: 'QUORUM', expect: 'absent' });
    t.like(cluster.error(answer), { ...COMMON, code: 'UNAVAILABLE' });
  });
}

test('PA/EC: with one node down, the majority serves ALL as degraded', (t) => {
  const { cluster, key } = without(['n3'], { policy: 'PA/EC' });
  const write = cluster.mutated(cluster.put('n1', key, 'w', { level: 'ALL' }));
  t.like(write.receipt, { degraded: true, acks: 2, required: 3, missing: ['n3'], guarantee: 'linearizable' });
  const read = cluster.value(cluster.get('n1', key, { level: 'ALL' }));
  t.like(read.receipt, { degraded: true, acks: 2, missing: ['n3'], guarantee: 'linearizable' });
  t.is(text(read.value), 'w');
});

test('PA/EC: no request is degraded while all nodes are reachable', (t) => {
  const { cluster, key } = without([], { policy: 'PA/EC' });
  t.like(cluster.written('n1', key, 'w').receipt, { degraded: false, guarantee: 'linearizable', missing: [] });
  t.like(cluster.value(cluster.get('n2', key)).receipt, { degraded: false, guarantee: 'linearizable' });
});

test('PA/EC: a delayed duplicate of a committed write is not applied again in a minority partition', (t) => {
  const { cluster, key } = without([], { policy: 'PA/EC' });
  const operation = putOperation(cluster.opTime(), 'early', { form: 'blind' });
  t.is(cluster.mutated(cluster.mutate('n1', key, operation)).receipt.guarantee, 'linearizable');
  cluster.written('n1', key, 'later');
  cluster.network.isolate('n3');
  cluster.timeline.advance(3_000);
  t.true(cluster.mutated(cluster.mutate('n3', key, operation)).receipt.degraded);
  cluster.network.reconnect('n3');
  cluster.timeline.advance(5_000);
  t.is(text(cluster.value(cluster.get('n3', key, { level: 'ALL' })).value), 'later');
});

test('PA: a minority rejects an unconditional consensus write but serves other writes', (t) => {
  const { cluster, key } = without(['n2', 'n3'], { policy: 'PA/EC' });
  const answer = cluster.put('n1', key, 'w', { form: 'consensus' });
  t.like(cluster.error(answer), { ...COMMON, code: 'UNAVAILABLE', received: 1 });
  t.true(cluster.mutated(cluster.put('n1', key, 'w')).receipt.degraded);
});
