import test from 'ava';
import { VALUE_BYTES_MAX } from '../../../src/core/defaults.js';
import { POLICIES } from '../../../src/core/policy.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import { sameVersion } from '../../../src/core/register/version.js';
import { text } from '../../core/register/operations.js';
import { isAccept } from '../fake-network.js';
import { TestCluster } from '../test-cluster.js';

interface Found {
  readonly error: Error | null;
  readonly records: readonly (ReplicaRecord | null)[];
  readonly missing: readonly string[];
}

function recordsOf(cluster: TestCluster, id: string, keys: readonly string[]): Found {
  const answers: Found[] = [];
  cluster.of(id).node.records(keys, (error, records, missing) => answers.push({ error, records, missing }));
  cluster.timeline.settle();
  for (let ms = 0; ms < 10_000 && answers.length === 0; ms += 5) cluster.timeline.advance(5);
  if (answers.length !== 1) throw new Error(`answered ${answers.length} times`);
  return answers[0]!;
}

const valueOf = (record: ReplicaRecord | null | undefined): string | null => text(record?.state?.value ?? null);

test('a backup read returns a committed record with its version, expiry and recent operation IDs', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const { version } = cluster.mutated(cluster.put('n1', key, 'v', { ttlMs: 60_000 }));
  const { error, records } = recordsOf(cluster, 'n1', [key, 'absent']);
  t.is(error, null);
  const [record, absent] = records;
  t.is(absent, null);
  t.is(valueOf(record), 'v');
  t.true(sameVersion(record!.state!.version, version));
  t.true(record!.state!.expiresAt > cluster.of('n1').clock.physicalMicros());
  t.deepEqual(record!.promised, record!.accepted);
  t.is(record!.state!.window.size, 1);
});

test('a backup read through any node finds a write at ONE that reached a single replica', (t) => {
  for (const asked of ['n1', 'n2', 'n3']) {
    const cluster = new TestCluster({ policy: 'PC/EL' });
    const key = cluster.key('n1');
    cluster.network.passes = ({ frame }) => !isAccept(frame);
    cluster.written('n1', key, 'only here', 'ONE');
    cluster.network.passes = () => true;
    t.is(valueOf(recordsOf(cluster, asked, [key]).records[0]), 'only here', asked);
  }
});

test('a backup read succeeds with one of three nodes down and fails with two down, even under PA', (t) => {
  for (const policy of ['PC/EC', 'PA/EL'] as const) {
    const cluster = new TestCluster({ policy });
    const key = cluster.key('n1');
    cluster.written('n1', key, 'v', 'ALL');
    cluster.network.isolate('n3');
    t.is(valueOf(recordsOf(cluster, 'n1', [key]).records[0]), 'v', policy);
    cluster.network.isolate('n2');
    t.like(recordsOf(cluster, 'n1', [key]).error, { code: 'UNAVAILABLE', received: 1, required: 2 }, policy);
  }
});

for (const policy of POLICIES) {
  test(`${policy}: a backup read finds a write held by one replica, or reports that replica as missing`, (t) => {
    for (const isCutOff of [false, true]) {
      const cluster = new TestCluster({ policy });
      const key = cluster.key('n1');
      cluster.network.passes = ({ frame }) => !isAccept(frame);
      cluster.written('n1', key, 'only here', 'ONE');
      cluster.network.passes = () => true;
      if (isCutOff) cluster.network.isolate('n1');
      const { records, missing } = recordsOf(cluster, 'n2', [key]);
      t.deepEqual([valueOf(records[0]), missing], isCutOff ? [null, ['n1']] : ['only here', []]);
    }
  });
}

test('a backup read returns as many leading records as fit in one message', (t) => {
  const cluster = new TestCluster();
  const keys = Array.from({ length: 5 }, () => cluster.key('n1'));
  for (const [index, key] of keys.entries()) cluster.written('n1', key, String(index).repeat(VALUE_BYTES_MAX));
  const { records } = recordsOf(cluster, 'n1', keys);
  t.deepEqual(
    records.map((record) => valueOf(record)?.[0]),
    ['0', '1'],
  );
});
