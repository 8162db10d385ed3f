import test from 'ava';
import type { Conflict } from '../../../src/core/repair/conflict-ledger.js';
import { TestCluster } from '../test-cluster.js';

function ledger(cluster: TestCluster): Conflict[] {
  const found: Conflict[] = [];
  for (const node of ['n1', 'n2', 'n3'])
    cluster.of(node).node.conflicts('', 100, (error, conflicts) => {
      if (error !== null) throw error;
      found.push(...conflicts);
    });
  cluster.timeline.settle();
  return found;
}

const texts = (conflicts: readonly Conflict[]): (string | null)[] =>
  conflicts.map(({ discarded: { value } }) => (value === null ? null : Buffer.from(value).toString()));

/** Isolates n3, writes on both sides, then heals the partition and waits for repair. */
function bothSides(first: 'minority' | 'majority'): { cluster: TestCluster; key: string } {
  const cluster = new TestCluster({ policy: 'PA/EC' });
  const key = cluster.key();
  cluster.network.isolate('n3');
  cluster.timeline.advance(3_000);
  for (const side of first === 'minority' ? ['minority', 'majority'] : ['majority', 'minority']) {
    cluster.mutated(cluster.put(side === 'minority' ? 'n3' : 'n1', key, side));
    cluster.timeline.advance(500);
  }
  cluster.network.reconnect('n3');
  cluster.timeline.advance(30_000);
  return { cluster, key };
}

test('the conflict ledger lists a discarded write from the minority side of a partition, with both values', (t) => {
  const { cluster, key } = bothSides('minority');
  const [conflict, ...others] = ledger(cluster);
  t.deepEqual(others, []);
  t.is(conflict!.key, key);
  t.deepEqual(texts([conflict!]), ['minority']);
  t.is(Buffer.from(conflict!.winner.value!).toString(), 'majority');
  t.deepEqual(conflict!.heldBy, ['n3']);
});

test('the conflict ledger lists a discarded write from the majority side of a partition', (t) => {
  const { cluster } = bothSides('majority');
  const found = ledger(cluster);
  t.true(found.length > 0);
  t.deepEqual([...new Set(texts(found))], ['majority']);
});

for (const policy of ['PA/EC', 'PA/EL'] as const) {
  for (const level of ['ONE', 'QUORUM'] as const) {
    test(`${policy} ${level}: a write that loses by 5 ms just before a partition heals is listed`, (t) => {
      const cluster = new TestCluster({ policy });
      const key = cluster.key();
      cluster.network.isolate('n3');
      cluster.timeline.advance(3_000);
      for (const node of ['n1', 'n2', 'n3']) {
        cluster.written(node, key, `from ${node}`, level);
        cluster.timeline.advance(5);
      }
      cluster.network.reconnect('n3');
      cluster.timeline.advance(30_000);
      t.deepEqual([...new Set(texts(ledger(cluster)))], ['from n2']);
    });
  }
}

test('sequential writes may be reported as a possible conflict, but never as a certain one', (t) => {
  const cluster = new TestCluster({ policy: 'PA/EC' });
  const key = cluster.key();
  for (const value of ['a', 'b', 'c']) {
    cluster.written('n1', key, value);
    cluster.timeline.advance(300);
  }
  cluster.network.isolate('n3');
  cluster.timeline.advance(3_000);
  for (const value of ['d', 'e', 'f']) {
    cluster.mutated(cluster.put('n3', key, value));
    cluster.timeline.advance(300);
  }
  cluster.network.reconnect('n3');
  cluster.timeline.advance(30_000);
  const found = ledger(cluster);
  t.deepEqual(
    found.filter(({ certain }) => certain),
    [],
  );
  // Write f follows writes d and e, which n1 and n2 never saw, so those nodes cannot tell whether f also follows write
  // c.
  t.deepEqual([...new Set(texts(found))], ['c']);
});

test('sequential writes under a low-latency (EL) policy record no conflicts', (t) => {
  const cluster = new TestCluster({ policy: 'PC/EL' });
  const key = cluster.key();
  for (let count = 0; count < 20; count += 1) {
    cluster.mutated(cluster.put(`n${1 + (count % 3)}`, key, `v${count}`, { form: 'lww', level: 'ONE' }));
    cluster.timeline.advance(400);
  }
  t.deepEqual(texts(ledger(cluster)), []);
});

for (const level of ['ONE', 'QUORUM'] as const) {
  test(`sequential writes that reach a replica out of order are no conflict: ONE, ${level}, ONE`, (t) => {
    const cluster = new TestCluster({ policy: 'PA/EC' });
    const key = cluster.key('n1');
    cluster.written('n1', key, 'a', 'ONE');
    cluster.timeline.advance(200);
    cluster.network.delayMs = ({ from, to }) => (from === 'n1' && to === 'n3' ? 200 : 0);
    cluster.written('n1', key, 'b', level);
    cluster.timeline.advance(120);
    cluster.written('n2', key, 'c', 'ONE');
    t.deepEqual(texts(ledger(cluster)), ['a'], 'n3 has not received b yet');
    cluster.timeline.advance(500);
    t.deepEqual(texts(ledger(cluster)), []);
    t.is(cluster.of('n3').node.stats().repair.conflictsKept, 0);
  });
}
