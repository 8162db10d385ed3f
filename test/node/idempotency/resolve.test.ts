import test from 'ava';
import { idempotencyRecordKey, parseIdempotencyRecord } from '../../../src/core/idempotency/idempotency-record.js';
import { OUTCOME_LOOKUP, makeOperation, type Operation } from '../../../src/core/register/operation.js';
import { putOperation, text } from '../../core/register/operations.js';
import { TestCluster, type Answer } from '../test-cluster.js';
import { isAccept } from '../fake-network.js';

/** Looks up the outcome of a write by its operation ID or idempotency key. */
function look(
  cluster: TestCluster,
  node: string,
  key: string,
  of: Operation | string,
  level: 'QUORUM' | 'ALL' = 'QUORUM',
): Answer {
  const [id, idempotencyKey] = typeof of === 'string' ? [putOperation(cluster.opTime(), '').id, of] : [of.id, null];
  return cluster.mutate(node, key, makeOperation(id, 'consensus', OUTCOME_LOOKUP), { level, idempotencyKey });
}

function valueAt(cluster: TestCluster, node: string, key: string): string | null {
  return text(cluster.value(cluster.get(node, key, { level: 'QUORUM' })).value);
}

test('looking up the outcome of an applied write on any node returns its version and changes nothing', (t) => {
  for (const policy of ['PC/EC', 'PA/EL'] as const) {
    for (const form of ['consensus', 'lww'] as const) {
      const cluster = new TestCluster({ policy });
      const key = cluster.key('n1');
      const operation = putOperation(cluster.opTime(), 'v', { form });
      const { version } = cluster.mutated(cluster.mutate('n1', key, operation, { level: 'ALL' }));
      for (const node of ['n2', 'n1', 'n3']) {
        const found = cluster.mutated(look(cluster, node, key, operation));
        t.deepEqual(found.version, version, `${policy} ${form}`);
        t.true(found.receipt.replayed);
      }
      t.is(valueAt(cluster, 'n2', key), 'v');
    }
  }
});

test('a write that an outcome lookup reported as not applied has no effect if it arrives later', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  cluster.written('n1', key, 'before');
  const late = putOperation(cluster.opTime(), 'late');
  t.like(cluster.error(look(cluster, 'n2', key, late)), { code: 'CONDITION_FAILED', definite: true });
  t.like(cluster.error(cluster.mutate('n1', key, late)), { code: 'OP_MISMATCH', definite: true });
  t.is(cluster.error(look(cluster, 'n3', key, late)).code, 'CONDITION_FAILED');
  t.is(valueAt(cluster, 'n2', key), 'before');
});

test('looking up the outcome of a write that reached one replica commits it or permanently discards it', (t) => {
  for (const asked of ['n1', 'n2']) {
    const cluster = new TestCluster();
    const key = cluster.key('n1');
    cluster.written('n1', key, 'before', 'ALL');
    cluster.network.passes = ({ from, frame }) => from !== 'n1' || !isAccept(frame);
    const operation = putOperation(cluster.opTime(), 'alone');
    t.is(cluster.error(cluster.mutate('n1', key, operation, { timeoutMs: 200 })).code, 'OUTCOME_UNKNOWN');
    cluster.network.passes = () => true;
    if (asked === 'n2') cluster.network.isolate('n1');
    const reply = cluster.reply(look(cluster, asked, key, operation));
    cluster.network.reconnect('n1');
    cluster.timeline.advance(2_000);
    const isApplied = reply.kind === 'mutated';
    t.is(isApplied, asked === 'n1');
    t.is(valueAt(cluster, 'n3', key), isApplied ? 'alone' : 'before');
    const again = cluster.reply(cluster.mutate('n1', key, operation));
    t.is(again.kind, isApplied ? 'mutated' : 'error');
    t.is(valueAt(cluster, 'n3', key), isApplied ? 'alone' : 'before');
  }
});

test('looking up the outcome of a write whose condition failed reports that failure', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  cluster.written('n1', key, 'v');
  const create = putOperation(cluster.opTime(), 'w', { expect: 'absent' });
  t.is(cluster.error(cluster.mutate('n1', key, create)).code, 'CONDITION_FAILED');
  cluster.mutated(cluster.delete('n1', key));
  t.is(cluster.error(look(cluster, 'n2', key, create)).code, 'CONDITION_FAILED');
  t.is(valueAt(cluster, 'n3', key), null);
});

test('the outcome of a write older than the deduplication window is reported as unknown', (t) => {
  const cluster = new TestCluster({ policy: 'PA/EL' });
  const key = cluster.key('n1');
  const operation = putOperation(cluster.opTime(), 'early', { form: 'lww' });
  cluster.mutated(cluster.mutate('n1', key, operation, { level: 'ALL' }));
  cluster.mutated(cluster.put('n1', key, 'later', { form: 'lww', level: 'ALL' }));
  t.is(cluster.error(look(cluster, 'n2', key, operation)).code, 'TOO_OLD');
  t.is(valueAt(cluster, 'n3', key), 'later');
});

test('a delayed last-writer-wins write has no effect once all replicas have a newer write', (t) => {
  const cluster = new TestCluster({ policy: 'PA/EL' });
  const key = cluster.key('n1');
  cluster.mutated(cluster.put('n1', key, 'before', { form: 'lww', level: 'ALL' }));
  const late = putOperation(cluster.opTime(), 'late', { form: 'lww' });
  cluster.timeline.advance(5);
  t.is(cluster.error(look(cluster, 'n2', key, late, 'ALL')).code, 'CONDITION_FAILED');
  t.true(cluster.mutated(cluster.mutate('n1', key, late, { level: 'ONE' })).receipt.superseded);
  for (const node of ['n1', 'n2', 'n3']) {
    t.is(text(cluster.value(cluster.get(node, key, { level: 'ONE' })).value), 'before');
  }
});

test('the outcome of a write is found by its idempotency key even if it was never recorded', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  let isWritten = false;
  cluster.network.passes = ({ frame }) => {
    if (!isAccept(frame)) return true;
    if (frame.messages.some((message) => message.key === key)) isWritten = true;
    return !isWritten || frame.messages.every((message) => message.key === key);
  };
  const put = cluster.put('n1', key, 'v', { idempotencyKey: 'order', level: 'QUORUM', timeoutMs: 1_000 });
  const { version } = cluster.mutated(put);
  cluster.network.passes = () => true;
  cluster.network.isolate('n1');
  cluster.timeline.advance(1_500);
  const claim = cluster.of('n2').store.records.get(idempotencyRecordKey('order'))?.state?.value;
  t.is(parseIdempotencyRecord(text(claim ?? null) ?? '')?.outcome, null, 'no other call has recorded the outcome');
  for (const node of ['n2', 'n3']) t.deepEqual(cluster.mutated(look(cluster, node, key, 'order')).version, version);
  t.is(valueAt(cluster, 'n2', key), 'v');
});

test('looking up an unused idempotency key blocks later writes with that key', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  t.like(cluster.error(look(cluster, 'n2', key, 'order')), { code: 'CONDITION_FAILED', definite: true });
  t.is(cluster.error(look(cluster, 'n3', key, 'order')).code, 'CONDITION_FAILED');
  t.like(cluster.error(cluster.put('n1', key, 'v', { idempotencyKey: 'order' })), {
    code: 'OP_MISMATCH',
    definite: true,
  });
  t.is(valueAt(cluster, 'n2', key), null);
});

test('an outcome lookup decides an idempotent write left by a crashed node, which later sees the same result', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  cluster.written('n1', key, 'before', 'ALL');
  cluster.network.passes = ({ from, frame }) =>
    from !== 'n1' || !isAccept(frame) || frame.messages.every((message) => message.key !== key);
  t.is(cluster.error(cluster.put('n1', key, 'v', { idempotencyKey: 'order', timeoutMs: 300 })).code, 'OUTCOME_UNKNOWN');
  cluster.network.passes = () => true;
  cluster.network.isolate('n1');
  cluster.timeline.advance(1_500);
  t.is(cluster.error(look(cluster, 'n2', key, 'order')).code, 'CONDITION_FAILED');
  cluster.network.reconnect('n1');
  cluster.timeline.advance(2_000);
  const again = cluster.error(cluster.put('n1', key, 'v', { idempotencyKey: 'order' }));
  t.true(again.definite, again.message);
  t.is(valueAt(cluster, 'n3', key), 'before');
});

test('looking up an idempotency key that was used for a different key reports a mismatch', (t) => {
  const cluster = new TestCluster();
  const [key, other] = [cluster.key('n1'), cluster.key('n2')];
  cluster.mutated(cluster.put('n1', key, 'v', { idempotencyKey: 'order' }));
  t.is(cluster.error(look(cluster, 'n1', other, 'order')).code, 'OP_MISMATCH');
});

test('the outcome of a write cannot be looked up without a majority', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  for (const node of ['n2', 'n3']) cluster.network.isolate(node);
  cluster.timeline.advance(1_500);
  const operation = putOperation(cluster.opTime(), 'v');
  t.is(cluster.error(look(cluster, 'n1', key, operation)).code, 'UNAVAILABLE');
  t.is(cluster.error(look(cluster, 'n1', key, 'order')).code, 'UNAVAILABLE');
});
