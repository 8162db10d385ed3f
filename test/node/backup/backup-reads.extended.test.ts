import test from 'ava';
import { encodeRecord } from '../../../src/adapters/disk/record-codec.js';
import { VALUE_BYTES_MAX } from '../../../src/core/defaults.js';
import { POLICIES } from '../../../src/core/policy.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import { sameVersion } from '../../../src/core/register/version.js';
import type { BallotPage } from '../../../src/ports/admin.js';
import { Prng } from '../../sim/plan/prng.js';
import { text } from '../../core/register/operations.js';
import { isAccept } from '../fake-network.js';
import { TestCluster } from '../test-cluster.js';

interface Found {
  readonly error: Error | null;
  readonly records: readonly (ReplicaRecord | null)[];
  readonly missing: readonly string[];
}

function recordsOf(cluster: TestCluster, id: string, keys: readonly string[], ballots: readonly string[] = []): Found {
  const answers: Found[] = [];
  cluster
    .of(id)
    .node.records({ keys, ballots }, (error, records, missing) => answers.push({ error, records, missing }));
  cluster.timeline.settle();
  for (let ms = 0; ms < 10_000 && answers.length === 0; ms += 5) cluster.timeline.advance(5);
  if (answers.length !== 1) throw new Error(`answered ${answers.length} times`);
  return answers[0]!;
}

function ballotsOf(cluster: TestCluster, id: string, from = ''): BallotPage {
  const answers: (BallotPage | Error)[] = [];
  cluster.of(id).node.ballots(from, (page) => answers.push(page));
  for (cluster.timeline.settle(); answers.length === 0;) cluster.timeline.advance(5);
  if (answers[0] instanceof Error) throw answers[0];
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
      // The coordinator of a claim is never the only one to accept it.
      const cluster = new TestCluster({ policy, makesClaims: false });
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

const SORTED = Array.from({ length: 120 }, (_, index) => `k${100 + index}`);

test('a backup of uncached keys reads ranges and no single key, also while a node is down', (t) => {
  const cluster = new TestCluster();
  cluster.written('n1', 'model', 'v', 'ALL');
  const stores = [...cluster.members.values()].map(({ store }) => store);
  const keys = Array.from({ length: 2_400 }, (_, index) => `k${1_000 + index}`);
  for (const { records } of stores) for (const key of keys) records.set(key, records.get('model')!);
  const check = (some: readonly string[], down: readonly string[]): void => {
    const { records, missing } = recordsOf(cluster, 'n1', some);
    t.deepEqual([records.map(valueOf), missing], [some.map(() => 'v'), down]);
    t.is(stores.flatMap(({ reads }) => reads.flat()).filter((key) => key.startsWith('k')).length, 0);
  };
  check(keys.slice(0, 1_200), []);
  cluster.network.isolate('n3');
  for (let ms = 0; ms < 5_000; ms += 50) cluster.timeline.advance(50);
  check(keys.slice(1_200), ['n3']);
});

test('with listed ballots, the peers pass over the keys once and read no single key', (t) => {
  const cluster = new TestCluster();
  cluster.written('n1', 'a', 'v', 'ALL');
  const stores = [...cluster.members.values()].map(({ store }) => store);
  for (const { records } of stores) for (const key of SORTED) records.set(key, records.get('a')!);
  const { keys, ballots, through } = ballotsOf(cluster, 'n3', 'k');
  t.deepEqual([keys, through], [SORTED, '']);
  cluster.network.isolate('n1');
  t.deepEqual(
    recordsOf(cluster, 'n1', keys, ballots).records.map(valueOf),
    SORTED.map(() => 'v'),
  );
  t.false(stores.some(({ reads }) => reads.flat().some((key) => SORTED.includes(key))));
});

test('with listed ballots, the store is read only from the first uncached key on', (t) => {
  const cluster = new TestCluster();
  for (const key of ['a', 'b', 'd']) cluster.written('n1', key, key, 'ALL');
  for (const { store } of cluster.members.values()) store.records.set('c', store.records.get('a')!);
  const { keys, ballots } = ballotsOf(cluster, 'n3');
  const { store } = cluster.of('n1');
  const [headers, starts] = [store.headers.bind(store), [] as string[]];
  const spy: typeof headers = (range, query, done) => {
    starts.push(range.from);
    headers(range, query, done);
  };
  Object.assign(store, { headers: spy });
  t.deepEqual(recordsOf(cluster, 'n1', keys, ballots).records.map(valueOf), ['a', 'b', 'a', 'd']);
  t.deepEqual(starts, ['c']);
});

test('a record that has changed since its ballot was listed is not returned without the other replicas', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  cluster.written('n1', key, 'old', 'ALL');
  const { keys, ballots } = ballotsOf(cluster, 'n3');
  cluster.written('n1', key, 'new', 'ALL');
  t.is(valueOf(recordsOf(cluster, 'n1', keys, ballots).records[0]), 'new');
  cluster.network.isolate('n1');
  t.not(recordsOf(cluster, 'n1', keys, ballots).error, null);
});

test('a listing of ballots finds writes on a single replica, or reports it as missing, and needs a majority', (t) => {
  const cluster = new TestCluster({ policy: 'PA/EL' });
  const [changed, created] = [cluster.key('n1'), cluster.key('n1')];
  cluster.written('n1', changed, 'old', 'ALL');
  cluster.network.passes = ({ frame }) => !isAccept(frame);
  for (const key of [changed, created]) cluster.written('n1', key, 'only here', 'ONE');
  const expected = { keys: [changed, created].sort(), ballots: ['', ''], through: '', missing: [] };
  t.like(ballotsOf(cluster, 'n3'), { ...expected, deletedKeys: [], listsIdempotencyRecords: false });
  cluster.network.isolate('n1');
  const { keys, missing } = ballotsOf(cluster, 'n3');
  t.deepEqual([keys, missing], [[changed], ['n1']]);
  cluster.network.isolate('n2');
  t.throws(() => ballotsOf(cluster, 'n3'), { code: 'UNAVAILABLE' });
});

test('range reads give a backup the same records as single reads, with deletes, TTLs and stale replicas', (t) => {
  for (let seed = 0; seed < 16; seed += 1) {
    const random = new Prng(seed, 'backup reads');
    const nodes = ['n1', 'n2', 'n3', ...(seed % 8 < 4 ? [] : ['n4', 'n5'])];
    const cluster = new TestCluster({ nodes, policy: POLICIES[seed % 4]! });
    const keys = SORTED.filter((key) => cluster.replicasOf(key).includes('n1'));
    for (const key of [...keys, ...keys].filter(() => random.chance(0.7))) {
      const [via, ...others] = cluster.replicasOf(key);
      const stale = random.chance(0.25) ? random.pick(others) : undefined;
      cluster.network.passes = ({ to }) => to !== stale;
      const ttlMs = random.pick([0, 40, 3_600_000]);
      cluster.mutated(
        random.chance(0.2) ? cluster.delete(via!, key) : cluster.put(via!, key, random.hex64(), { ttlMs }),
      );
    }
    cluster.network.passes = () => true;
    cluster.timeline.advance(100);
    const read = (order: readonly string[], ballots?: readonly string[]) =>
      recordsOf(cluster, 'n1', order, ballots).records.map(
        (record) => record && Buffer.from(encodeRecord(record)).toString('hex'),
      );
    const readListed = (): (string | null)[] => {
      const page = ballotsOf(cluster, random.pick(nodes));
      t.true(page.ballots.some((ballot) => ballot !== ''));
      const records = read(page.keys, page.ballots);
      return keys.map((key) => records[page.keys.indexOf(key)] ?? null);
    };
    // The first read repairs the stale replicas, so each path needs clusters of its own.
    const ranged = seed < 8 ? read(keys) : readListed();
    t.true(ranged.filter((record) => record !== null).length > 10);
    // Keys in descending order span no range, so each is read by itself.
    t.deepEqual(ranged, read(keys.toReversed()).reverse(), `seed ${seed}`);
  }
});
