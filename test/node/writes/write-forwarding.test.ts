/** Replicas forward consensus writes to one coordinator (docs/protocol.md rule 25). */
import test from 'ava';
import { HISTORY_ENTRIES_MAX } from '../../../src/core/defaults.js';
import { operationsAfterRestarts } from '../../../src/core/register/assigned-id.js';
import type { Policy } from '../../../src/core/policy.js';
import { putOperation } from '../../core/register/operations.js';
import { TestCluster } from '../test-cluster.js';

function ownedKey(policy: Policy = 'PC/EC'): [TestCluster, string] {
  const cluster = new TestCluster({ policy });
  const key = cluster.key('n1', 'n2', 'n3');
  cluster.written('n1', key, 'first', 'ALL');
  return [cluster, key];
}

test('the primary coordinates consensus writes, and the receiving node counts them', (t) => {
  const [cluster, key] = ownedKey();
  const counted = (id: string): number =>
    cluster
      .of(id)
      .node.stats()
      .requests.reduce((sum, { count }) => sum + count, 0);
  const [atPrimary, atReceiver] = [counted('n1'), counted('n3')];
  t.like(cluster.written('n3', key, 'a').receipt, { coordinator: 'n1', rounds: 1 });
  t.deepEqual([counted('n1'), counted('n3')], [atPrimary, atReceiver + 1]);
  t.is(cluster.mutated(cluster.put('n2', key, 'b', { idempotencyKey: 'order-1' })).receipt.coordinator, 'n1');
  t.is(cluster.written('n3', key, 'c', 'ONE').receipt.coordinator, 'n3');
});

test('a replica takes over from a silent primary, avoids it, and returns to it', (t) => {
  const [cluster, key] = ownedKey();
  cluster.network.passes = ({ frame, to }) => frame.kind !== 'forward' || to !== 'n1';
  t.is(cluster.mutated(cluster.put('n3', key, 'a', { timeoutMs: 950 })).receipt.coordinator, 'n3');
  t.is(cluster.mutated(cluster.put('n3', key, 'b', { timeoutMs: 50 })).receipt.coordinator, 'n2');
  cluster.network.passes = () => true;
  cluster.timeline.advance(2_000);
  t.is(cluster.written('n3', key, 'c').receipt.coordinator, 'n1');
});

test('a write is replayed if the reply of the primary is lost', (t) => {
  const [cluster, key] = ownedKey();
  cluster.network.passes = ({ frame }) => frame.kind !== 'forwarded';
  t.like(cluster.written('n2', key, 'a').receipt, { coordinator: 'n2', replayed: true });
});

test('a replica that reaches both sides of a partition serves a consistency level that the primary cannot', (t) => {
  const [cluster, key] = ownedKey();
  cluster.network.disconnect('n1', 'n3');
  t.like(cluster.written('n2', key, 'a', 'ALL').receipt, { coordinator: 'n2', degraded: false });
});

test('an isolated replica degrades a write under PA', (t) => {
  const [cluster, key] = ownedKey('PA/EC');
  cluster.network.isolate('n3');
  t.like(cluster.written('n3', key, 'a').receipt, { coordinator: 'n3', degraded: true });
});

test('a distant primary coordinates the writes to an idle key', (t) => {
  const cluster = new TestCluster({ zones: { n1: 'eu', n2: 'us', n3: 'us' } });
  const key = cluster.key('n1');
  cluster.network.delayMs = ({ from, to }) => ([from, to].includes('n1') ? 40 : 1);
  cluster.timeline.advance(30_000);
  t.is(cluster.written('n2', key, 'd').receipt.coordinator, 'n1');
});

test('the next replica coordinates while the links of the primary are slower than they were', (t) => {
  const [cluster, key] = ownedKey();
  const { delayMs } = cluster.network;
  cluster.timeline.advance(1_000);
  cluster.network.delayMs = ({ from, to }) => ([from, to].includes('n1') ? 40 : 1);
  cluster.timeline.advance(30_000);
  cluster.written('n2', key, 'takes ownership');
  for (const node of ['n1', 'n2', 'n3'])
    t.like(cluster.written(node, key, node).receipt, { coordinator: 'n2', rounds: 1 });
  cluster.network.delayMs = delayMs;
  cluster.timeline.advance(2_000);
  t.is(cluster.written('n2', key, 'd').receipt.coordinator, 'n1');
});

test('the key owner rejects an outdated operation ID without a consensus round, and then assigns a new ID', (t) => {
  const [cluster, key] = ownedKey();
  const late = putOperation(cluster.opTime(), 'late');
  for (let count = 0; count < HISTORY_ENTRIES_MAX + 1; count += 1) cluster.written('n1', key, 'newer');
  cluster.network.log.length = 0;
  t.is(cluster.error(cluster.mutate('n2', key, late)).code, 'TOO_OLD');
  cluster.mutated(cluster.mutate('n2', key, operationsAfterRestarts(2, late).first));
  t.deepEqual(cluster.requestKinds(), ['forward', 'forward', 'ownerWrite']);
});

test('a write with an assigned id is not repeated by a takeover or a retry', (t) => {
  const [cluster, key] = ownedKey();
  const { first, later } = operationsAfterRestarts(2, putOperation(cluster.opTime(), 'once'));
  cluster.network.passes = ({ frame }) => frame.kind !== 'forwarded';
  const write = cluster.mutate('n2', key, first);
  cluster.timeline.advance(50);
  const { version } = cluster.written('n1', key, 'newer');
  t.is(cluster.error(write).code, 'OUTCOME_UNKNOWN');
  t.is(cluster.error(cluster.mutate('n1', key, later)).code, 'TOO_OLD');
  t.deepEqual(cluster.value(cluster.get('n1', key)).version, version);
});
