/** Counts store reads, to check that background work does not grow with the stored data. */
import test from 'ava';
import { migrateMetadataChange } from '../../../src/adapters/disk/migrations/old-tombstone-index.js';
import { TOMBSTONE_GC_BATCH_SIZE, TOMBSTONE_GC_PERIOD_MS } from '../../../src/core/defaults.js';
import { TestCluster } from '../test-cluster.js';

const KEYS = 600;
const NOTHING = new Uint8Array(0);

function deleteKeys(cluster: TestCluster, count = KEYS): string[] {
  const keys = Array.from({ length: count }, () => cluster.key('n1'));
  for (const key of keys) cluster.written('n1', key, 'v', 'ALL');
  for (const key of keys) cluster.mutated(cluster.delete('n1', key, { level: 'ALL' }));
  return keys;
}

function putExpiring(cluster: TestCluster, ttlMs: number): void {
  for (let count = 0; count < KEYS; count += 1)
    cluster.mutated(cluster.put('n1', cluster.key('n1'), 'v', { level: 'ALL', ttlMs }));
}

/** Returns how many records and index entries n1 reads from its store during this time. */
function readsWithin(cluster: TestCluster, ms: number): number {
  const { store } = cluster.of('n1');
  const total = (): number => store.listed + store.reads.flat().length;
  const before = total();
  cluster.timeline.advance(ms);
  return total() - before;
}

/** Returns the number of records and index entries of each node. */
function stored(cluster: TestCluster): number[] {
  return [...cluster.members.values()].map(
    ({ store: { records, storedMetadata } }) => records.size + storedMetadata.list('place', '', '', Infinity).length,
  );
}

test('an idle node reads one page a minute while no tombstone or TTL is due', (t) => {
  const cluster = new TestCluster();
  deleteKeys(cluster);
  putExpiring(cluster, 3_600_000);
  t.is(readsWithin(cluster, 2 * TOMBSTONE_GC_PERIOD_MS), 2 * TOMBSTONE_GC_BATCH_SIZE);
});

test('due tombstones are not read each minute while a replica is down, and are purged when it returns', (t) => {
  const cluster = new TestCluster({ tombstoneGraceMs: 10_000 });
  deleteKeys(cluster);
  cluster.network.isolate('n3');
  cluster.timeline.advance(TOMBSTONE_GC_PERIOD_MS);
  t.is(readsWithin(cluster, 3 * TOMBSTONE_GC_PERIOD_MS), 0);
  cluster.network.reconnect('n3');
  cluster.timeline.advance(TOMBSTONE_GC_PERIOD_MS);
  t.deepEqual(stored(cluster), [0, 0, 0]);
});

test('a tombstone that reaches its primary after the grace period is purged', (t) => {
  const cluster = new TestCluster({ tombstoneGraceMs: 10_000 });
  const key = cluster.key('n1');
  cluster.written('n1', key, 'v', 'ALL');
  cluster.network.isolate('n1');
  cluster.timeline.advance(3_000);
  cluster.mutated(cluster.delete('n2', key));
  cluster.timeline.advance(TOMBSTONE_GC_PERIOD_MS);
  cluster.network.reconnect('n1');
  cluster.timeline.advance(2 * TOMBSTONE_GC_PERIOD_MS);
  t.deepEqual(stored(cluster), [0, 0, 0]);
});

test('the tombstones of a migrated index are purged, and outdated entries are dropped', (t) => {
  const cluster = new TestCluster({ tombstoneGraceMs: 10_000 });
  const keys = deleteKeys(cluster, 300);
  for (const { store } of cluster.members.values()) {
    for (const { name } of store.storedMetadata.list('place', '~deleted/', '', Infinity))
      store.storedMetadata.change([
        { space: 'place', name, bytes: null },
        { space: 'place', name: `${name}-purged`, bytes: NOTHING },
      ]);
    store.storedMetadata.change(
      keys.map((name) => migrateMetadataChange({ space: 'tombstone', name, bytes: NOTHING })),
    );
  }
  cluster.timeline.advance(2 * TOMBSTONE_GC_PERIOD_MS);
  t.deepEqual(stored(cluster), [0, 0, 0]);
});

test('a node without a majority rereads at most 200 expired values a second', (t) => {
  const cluster = new TestCluster();
  putExpiring(cluster, 10_000);
  cluster.network.isolate('n1');
  cluster.timeline.advance(20_000);
  t.true(readsWithin(cluster, 30_000) <= 30 * 200 + KEYS);
  cluster.network.reconnect('n1');
  cluster.timeline.advance(20_000);
  t.deepEqual(cluster.of('n1').store.expiries, []);
});
