import test from 'ava';
import { putOperation, text } from '../../core/register/operations.js';
import { TestCluster } from '../test-cluster.js';
import { isAccept } from '../fake-network.js';

const LEVELS = ['ONE', 'QUORUM', 'ALL'] as const;

test('a conditional read of the current version returns unchanged without the value, at every level', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const { version } = cluster.written('n1', key, 'v', 'ALL');
  for (const level of LEVELS) {
    for (const node of ['n1', 'n2']) {
      const read = cluster.value(cluster.get(node, key, { level, known: version }));
      t.like(read, { value: null, unchanged: 'found', version }, `${level} at ${node}`);
      t.is(read.receipt.guarantee, level === 'ONE' ? 'eventual' : 'linearizable');
    }
  }
});

test('a conditional read of a different version returns the value', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const { version } = cluster.written('n1', key, 'old', 'ALL');
  cluster.written('n1', key, 'new', 'ALL');
  for (const level of LEVELS) {
    const read = cluster.value(cluster.get('n2', key, { level, known: version }));
    t.is(text(read.value), 'new');
    t.is(read.unchanged, undefined);
  }
});

test('a lagging replica reports unchanged at ONE, while a quorum read finds the change', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const { version } = cluster.written('n1', key, 'old', 'ALL');
  cluster.network.passes = ({ to, frame }) => to !== 'n3' || !isAccept(frame);
  cluster.written('n1', key, 'new');
  t.is(cluster.value(cluster.get('n3', key, { level: 'ONE', known: version })).unchanged, 'found');
  t.is(text(cluster.value(cluster.get('n3', key, { level: 'QUORUM', known: version })).value), 'new');
});

test('a conditional read of a tombstone version returns unchanged', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  cluster.written('n1', key, 'v', 'ALL');
  const { version } = cluster.mutated(cluster.delete('n1', key));
  t.like(cluster.value(cluster.get('n1', key, { known: version })), { value: null, unchanged: 'absent', version });
});

test('a conditional read reports an expired value as changed', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const { version } = cluster.mutated(cluster.put('n1', key, 'v', { ttlMs: 100, level: 'ALL' }));
  t.is(cluster.value(cluster.get('n1', key, { level: 'ONE', known: version })).unchanged, 'found');
  cluster.timeline.advance(200);
  for (const level of LEVELS) {
    t.like(cluster.value(cluster.get('n1', key, { level, known: version })), { value: null, unchanged: undefined });
  }
});

test('a read returns its ballot and whether it includes the write that the client session last saw', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  cluster.written('n1', key, 'old', 'ALL');
  cluster.network.passes = ({ to, frame }) => to !== 'n3' || !isAccept(frame);
  const { accepted, version } = cluster.written('n1', key, 'new');
  const after = { accepted, version };
  t.like(cluster.value(cluster.get('n2', key, { level: 'ONE', after })), { accepted, version, behind: undefined });
  t.is(cluster.value(cluster.get('n3', key, { level: 'ONE', after })).behind, true);
  t.is(cluster.value(cluster.get('n3', key, { level: 'QUORUM', after })).behind, undefined);
  t.is(cluster.value(cluster.get('n3', cluster.key('n1'), { level: 'ONE', after })).behind, true, 'no record');
});

test('a last-writer-wins write that falls back to consensus reports a ballot newer than its version', (t) => {
  const cluster = new TestCluster({ forwardsWrites: false, policy: 'PC/EL' });
  const key = cluster.key('n1');
  const operation = putOperation(cluster.opTime(), 'v', { form: 'lww' });
  cluster.network.passes = ({ frame }) => frame.kind === 'prepare' || frame.kind === 'heartbeat';
  cluster.put('n3', key, 'never', { timeoutMs: 60, expect: 'absent' });
  cluster.timeline.advance(100);
  cluster.network.passes = () => true;
  const { accepted, version } = cluster.mutated(cluster.mutate('n1', key, operation, { level: 'QUORUM' }));
  t.true(accepted.time > version.time);
  t.like(cluster.value(cluster.get('n1', key, { level: 'ONE' })), { accepted, version });
});

test('a read returns the expiry time even if the value is unchanged', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  cluster.written('n1', key, 'no expiry', 'ALL');
  t.is(cluster.value(cluster.get('n1', key)).expiresAt, undefined);
  const sentAt = cluster.timeline.clock().physicalMicros();
  const { version } = cluster.mutated(cluster.put('n1', key, 'v', { ttlMs: 100, level: 'ALL' }));
  for (const level of LEVELS) {
    for (const known of [undefined, version]) {
      const { expiresAt = 0 } = cluster.value(cluster.get('n1', key, { level, known }));
      t.true(Math.abs(expiresAt - sentAt - 100_000) < 50_000, `${level}: ${expiresAt - sentAt}`);
    }
  }
});
