import test from 'ava';
import { withBlindWrites } from '../../sim/cluster/blind-writes.js';
import { idempotencyRecordKey, idempotencyRecordPut } from '../../../src/core/idempotency/idempotency-record.js';
import { attributeToUser } from '../../../src/core/access/operation-user.js';
import { makeOperation } from '../../../src/core/register/operation.js';
import { putOperation, text } from '../../core/register/operations.js';
import { TestCluster } from '../test-cluster.js';

/** Stores a record without an outcome. After an LWW write, the key cannot tell whether its operation was applied. */
function abandoned(
  fields: { shared: boolean; attempts?: string[] },
  sender = 'client',
): { cluster: TestCluster; key: string } {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const { id, fingerprint } = putOperation(cluster.opTime(), 'v');
  const record = { key, fingerprint, operation: { ...id, node: sender }, outcome: null, ...fields };
  const put = idempotencyRecordPut(record, 'absent');
  const operation = makeOperation(id, 'consensus', put);
  const request = { key: idempotencyRecordKey('order'), operation, idempotencyKey: null, timeoutMs: 1_000 };
  cluster.of('n1').node.own.execute({ kind: 'mutate', level: 'QUORUM', ...request }, () => undefined);
  withBlindWrites(() => cluster.mutated(cluster.put('n1', key, 'blind', { level: 'ALL', form: 'lww' })));
  cluster.written('n1', key, 'later');
  return { cluster, key };
}

test('an operation evicted from the deduplication window is not run again if another attempt may have applied it', (t) => {
  for (const fields of [{ shared: false }, { shared: false, attempts: ['a'] }, { shared: true, attempts: [] }]) {
    const { cluster, key } = abandoned(fields);
    for (const node of ['n1', 'n2'])
      t.is(cluster.error(cluster.put(node, key, 'v', { idempotencyKey: 'order' })).code, 'OUTCOME_UNKNOWN');
    t.is(text(cluster.value(cluster.get('n1', key)).value), 'later');
  }
});

test('an operation evicted from the deduplication window runs once if all its attempts have withdrawn', (t) => {
  const { cluster, key } = abandoned({ shared: false, attempts: [] });
  const answers = ['n1', 'n2', 'n3'].map((node) => cluster.put(node, key, 'v', { idempotencyKey: 'order' }));
  const versions = answers.map((answer) => cluster.mutated(answer).version);
  const { version } = cluster.value(cluster.get('n1', key));
  t.deepEqual(versions, [version, version, version]);
});

test('an unfinished record belongs to its user before and after its operation id is replaced', (t) => {
  const { cluster, key } = abandoned({ shared: false, attempts: [] }, '<user ada>');
  const outcomes = ['bob', 'ada', 'bob', 'ada'].map((name) => {
    const operation = putOperation(cluster.opTime(), 'v');
    const request = {
      kind: 'mutate',
      key,
      level: 'QUORUM',
      operation,
      idempotencyKey: 'order',
      timeoutMs: 1_000,
    } as const;
    const reply = cluster.reply(cluster.ask('n2', attributeToUser(request, { name })));
    return reply.kind === 'error' ? reply.error.code : reply.kind;
  });
  t.deepEqual(outcomes, ['OP_MISMATCH', 'mutated', 'OP_MISMATCH', 'mutated']);
});

test('a queued duplicate of an idempotent write keeps its own deadline and payload check', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  cluster.network.passes = ({ frame }) => frame.kind === 'heartbeat';
  const first = cluster.put('n1', key, 'v', { idempotencyKey: 'order' });
  const other = cluster.put('n1', key, 'w', { idempotencyKey: 'order' });
  const hurried = cluster.put('n1', key, 'v', { idempotencyKey: 'order', timeoutMs: 50 });
  t.like(cluster.reply(hurried, 100), { error: { code: 'OUTCOME_UNKNOWN' } });
  cluster.network.passes = () => true;
  t.false(cluster.mutated(first).receipt.replayed);
  t.is(cluster.error(other).code, 'OP_MISMATCH');
});
