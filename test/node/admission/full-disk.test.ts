import test from 'ava';
import { isDiskFullError, type DiskLevel } from '../../../src/core/storage/disk-space.js';
import { text } from '../../core/register/operations.js';
import { TestCluster, type ClusterOptions } from '../test-cluster.js';

function setLevel(cluster: TestCluster, level: DiskLevel, ...ids: string[]): void {
  for (const id of ids) cluster.of(id).disk.level = level;
  cluster.timeline.advance(1_000);
}

function clusterWith(level: DiskLevel, ids: string[], options?: ClusterOptions): TestCluster {
  const cluster = new TestCluster(options);
  cluster.written('n1', 'old', 'value', 'ALL');
  setLevel(cluster, level, ...ids);
  return cluster;
}

function storedAt(cluster: TestCluster, id: string, key: string): string | null | undefined {
  const record = cluster.of(id).store.records.get(key);
  return record && text(record.state?.value ?? null);
}

for (const policy of ['PC/EC', 'PA/EL'] as const) {
  test(`${policy}: every node refuses new data while a majority is full, and sends nothing`, (t) => {
    const cluster = clusterWith('full', ['n2', 'n3'], { policy });
    cluster.network.log.length = 0;
    for (const id of ['n1', 'n2'])
      for (const request of [{ level: 'ONE' }, { idempotencyKey: 'once' }, { expect: 'absent' }] as const) {
        const error = cluster.error(cluster.put(id, 'new', 'value', request));
        t.true(isDiskFullError(error) && error.definite, error.message);
        t.deepEqual(error.missing?.toSorted(), ['n2', 'n3']);
      }
    t.deepEqual(cluster.requestKinds(), []);
    setLevel(cluster, 'low', 'n2');
    cluster.written('n1', 'new', 'value');
  });

  test(`${policy}: writes through any node bypass one full replica, which gets deletes and later the rest`, (t) => {
    const cluster = clusterWith('full', ['n3'], { policy });
    const keys = ['n1', 'n2', 'n3'].flatMap((via) =>
      ['n1', 'n3'].map((primary) => {
        const key = cluster.key(primary);
        cluster.written(via, key, 'first');
        cluster.written(via, key, 'second');
        return key;
      }),
    );
    t.true(isDiskFullError(cluster.error(cluster.put('n1', 'new', 'value', { level: 'ALL' }))));
    cluster.mutated(cluster.delete('n1', 'old', { level: 'ALL' }));
    cluster.timeline.advance(30_000);
    t.is(storedAt(cluster, 'n3', 'old'), null);
    for (const key of keys) {
      t.is(storedAt(cluster, 'n3', key), undefined);
      t.is(text(cluster.value(cluster.get('n3', key, { level: 'ONE' })).value), 'second');
    }
    setLevel(cluster, 'ok', 'n3');
    cluster.timeline.advance(30_000);
    for (const key of keys) t.is(storedAt(cluster, 'n3', key), 'second');
  });
}

test('a full replica takes the read repair of a key whose majority needs it', (t) => {
  const cluster = clusterWith('full', ['n3']);
  cluster.written('n1', 'new', 'value');
  cluster.network.isolate('n1');
  setLevel(cluster, 'critical', 'n3');
  t.is(text(cluster.value(cluster.get('n3', 'new', { level: 'QUORUM' })).value), 'value');
  t.is(storedAt(cluster, 'n3', 'new'), 'value');
  t.true(isDiskFullError(cluster.error(cluster.put('n2', 'other', 'value'))));
});

test('a read at ALL of a key that a full replica missed names that replica and its disk', (t) => {
  const cluster = clusterWith('full', ['n3']);
  cluster.written('n1', 'new', 'value');
  for (const via of ['n1', 'n3']) {
    const error = cluster.error(cluster.get(via, 'new', { level: 'ALL' }));
    t.like(error, { code: 'UNAVAILABLE', definite: true, received: 2, missing: ['n3'] });
    t.regex(error.message, /the disk is full on n3\. Read at QUORUM/);
    t.is(text(cluster.value(cluster.get(via, 'new', { level: 'QUORUM' })).value), 'value');
    t.is(text(cluster.value(cluster.get(via, 'old', { level: 'ALL' })).value), 'value');
  }
});

test('deletes, expiry and tombstone collection continue on three critical disks', (t) => {
  const cluster = new TestCluster({ tombstoneGraceMs: 1_000 });
  cluster.written('n1', 'old', 'value', 'ALL');
  cluster.mutated(cluster.put('n1', 'expiring', 'value', { ttlMs: 5_000, level: 'ALL' }));
  setLevel(cluster, 'critical', 'n1', 'n2', 'n3');
  t.true(cluster.mutated(cluster.delete('n2', 'old', { idempotencyKey: 'once' })).existed);
  cluster.timeline.advance(130_000);
  for (const id of ['n1', 'n2', 'n3'])
    t.deepEqual([storedAt(cluster, id, 'old'), storedAt(cluster, id, 'expiring')], [undefined, undefined]);
});

test('a full cluster takes a small compare-and-set unless it makes the value longer', (t) => {
  const cluster = clusterWith('critical', ['n1', 'n2', 'n3']);
  const { version } = cluster.value(cluster.get('n1', 'old'));
  t.true(isDiskFullError(cluster.error(cluster.put('n2', 'old', 'longer', { expect: version }))));
  cluster.mutated(cluster.put('n2', 'old', 'equal', { expect: version }));
  t.is(cluster.error(cluster.put('n2', 'old', 'longer', { expect: version })).code, 'CONDITION_FAILED');
});

test('a node that is no replica refuses for full replicas, and a full node keeps no hints', (t) => {
  const cluster = new TestCluster({ nodes: ['n1', 'n2', 'n3', 'n4'], policy: 'PA/EL' });
  const key = cluster.key('n1', 'n2', 'n3');
  setLevel(cluster, 'full', 'n1', 'n2');
  t.true(isDiskFullError(cluster.error(cluster.put('n4', key, 'value'))));
  setLevel(cluster, 'ok', 'n1', 'n2');
  cluster.network.isolate('n3');
  const hinted = (level: DiskLevel): number => {
    setLevel(cluster, level, 'n4');
    return cluster.written('n1', key, level, 'ALL').receipt.hinted;
  };
  t.deepEqual([hinted('full'), hinted('ok')], [0, 1]);
});
