import test, { type ExecutionContext } from 'ava';
import { buildIndex } from '../../../src/adapters/cassandra/index-build.js';
import { LEASE_MS as SCHEMA_1_LEASE_MS, NO_INDEX } from '../../../src/adapters/cassandra/index-directory.js';
import { sweepSegments } from '../../../src/adapters/cassandra/index-sweep.js';
import { INDEX_CACHE_TTL_MS } from '../../../src/adapters/cassandra/key-index.js';
import { WRITE_VALUE } from '../../../src/adapters/cassandra/schema.js';
import { compareInScanOrder, compareKeys, isInRange } from '../../../src/core/scan/key-range.js';
import { Caller, FakeCassandra } from './fake-cassandra.js';
import { Crash, EVERYTHING, FakeIndex, LEASE_MS, unlessRetryable } from './fake-index.js';

const FIRST = { id: 'first', from: '', buckets: 2 };
const SEEDS = Number(process.env['FULCRUM_INDEX_SEEDS'] ?? 4);

function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `key/${String(at).padStart(6, '0')}`);
}

async function filled(first: ConstructorParameters<typeof FakeIndex>[1], keys: readonly string[]): Promise<FakeIndex> {
  const servers = new FakeIndex(1, first);
  const client = servers.client();
  await servers.play(Promise.all(keys.map((key) => client.put(key))));
  return servers;
}

/** Asserts that every key is listed, and that no unfinished work or replaced partition remains. */
async function assertSettled(
  t: ExecutionContext,
  seed: number,
  servers: FakeIndex,
  keys: readonly string[],
): Promise<void> {
  const listed = await servers.play(servers.client().list());
  t.deepEqual(
    keys.filter((key) => !listed.includes(key)),
    [],
    `seed ${seed}`,
  );
  t.like(servers.directory, { rewrites: [], retired: [] });
  const ids = servers.directory.segments.map(({ id }) => id);
  t.deepEqual(
    [...servers.partitions.keys()].filter((name) => !ids.includes(name.split('/')[0]!)),
    [],
    `seed ${seed}`,
  );
}

/** Runs writers, scanners and two crashing maintainers together. Returns how many segments ever existed. */
async function churn(t: ExecutionContext, seed: number, servers: FakeIndex): Promise<number> {
  const { random } = servers;
  const isMigration = servers.format === '1';
  const leaseMs = isMigration ? SCHEMA_1_LEASE_MS : LEASE_MS;
  const endMs = 60 * leaseMs;
  const keys = [...numbered(100), ...numbered(20).flatMap((key) => [`${key}\u0000`, `😀${key}`, `\uffee${key}`])];
  /** The acknowledged put of each key that has not been deleted since. */
  const acknowledged = new Map<string, object>();
  const segments = new Set<string>();
  const repeat = async (pauseMs: number, step: () => Promise<unknown>): Promise<void> => {
    while (servers.nowMs < endMs) await step().then(() => servers.sleep(random.below(pauseMs)));
  };
  const writers = [0, 1, 2, 3].map((writer) => {
    const client = servers.client();
    const own = keys.filter((_, at) => at % 4 === writer);
    return repeat(leaseMs / 5, async () => {
      const key = own[random.below(own.length)]!;
      // Periods of growth and of shrinking alternate, which causes splits and merges.
      if (random.unit() < (Math.floor(servers.nowMs / (20 * leaseMs)) === 1 ? 0.9 : 0.2)) {
        acknowledged.delete(key);
        if (random.unit() < 0.5) servers.values.set(key, false);
        else servers.values.delete(key);
      } else if (await client.put(key, random.unit() < 0.02 ? random.below(8 * leaseMs) : 0)) acknowledged.set(key, {});
    });
  });
  const scanners = [0, 1].map(() => {
    const client = servers.client();
    return repeat(leaseMs / 2, async () => {
      const bound = (): string => (random.unit() < 0.6 ? '' : keys[random.below(keys.length)]!);
      const range = { from: bound(), to: bound(), reverse: random.unit() < 0.5 };
      const before = [...acknowledged].filter(([key]) => isInRange(key, range));
      const listed = await client.list(range, 1 + random.below(40));
      const missed = before.filter(([key, put]) => acknowledged.get(key) === put && !listed.includes(key));
      t.deepEqual(missed, [], `seed ${seed}`);
      const ordered = [...new Set(listed)]
        .filter((key) => isInRange(key, range))
        .sort((a, b) => compareInScanOrder(range, a, b));
      t.deepEqual(listed, ordered, `seed ${seed}`);
    });
  });
  const maintain = (life: number, rebuild: boolean): Promise<unknown> => {
    const [session, { oldBuckets }] = [servers.maintainer(8, life), servers];
    if (oldBuckets !== undefined || rebuild) return buildIndex(session, { oldBuckets, rebuild });
    return sweepSegments(session, 1 + random.below(3));
  };
  const maintainers = [0, 1].map(() =>
    repeat(2 * leaseMs, async () => {
      await maintain(1 + random.below(150), random.unit() < 0.15).catch(unlessRetryable);
      if (servers.format === '2') for (const { id } of servers.directory.segments) segments.add(id);
    }),
  );
  servers.failureRate = 0.02;
  await servers.play(Promise.all([...writers, ...scanners, ...maintainers]));

  servers.failureRate = 0;
  await servers.play(maintain(Infinity, false));
  await assertSettled(t, seed, servers, [...acknowledged.keys()]);
  return segments.size;
}

for (const [name, first] of [
  ['rewrites', FIRST],
  ['a migration', 3],
] as const) {
  test.serial(
    `no scan misses an acknowledged key during ${name} with crashes, stalls and two maintainers`,
    async (t) => {
      t.timeout(120_000);
      let segments = 0;
      for (let seed = 1; seed <= SEEDS; seed += 1) segments += await churn(t, seed, new FakeIndex(seed, first));
      t.true(segments > 5 * SEEDS, `only ${segments} segments were made`);
    },
  );
}

test.serial('a sweep splits a large segment, and merges segments whose keys are gone', async (t) => {
  const keys = numbered(1_000);
  const servers = await filled(FIRST, keys);
  await servers.play(sweepSegments(servers.maintainer(100)));
  t.true(servers.directory.segments.length >= 8);
  t.true([...servers.partitions.values()].every(({ size }) => size <= 100));
  t.deepEqual(await servers.play(servers.client().list()), keys);
  t.like(await servers.play(sweepSegments(servers.maintainer(100))), { examined: 1_000, removed: 0, rewritten: 0 });

  for (const key of keys.slice(10)) servers.values.delete(key);
  t.like(await servers.play(sweepSegments(servers.maintainer(100))), { examined: 1_000, removed: 990, segments: 1 });
  t.deepEqual([...servers.partitions.values()].flatMap((one) => [...one]).sort(compareKeys), keys.slice(0, 10));
});

test.serial(
  'a page queries only the segments that it touches, and a client needs no level above its own',
  async (t) => {
    const keys = numbered(600);
    const servers = await filled(FIRST, keys);
    await servers.play(sweepSegments(servers.maintainer(100)));
    servers.statements.length = 0;
    const client = servers.client();
    t.deepEqual(await servers.play(client.list({ ...EVERYTHING, from: keys[3]!, to: keys[6]! })), keys.slice(3, 6));
    await servers.play(client.put('new'));
    t.deepEqual(
      servers.statements.map(({ level }) => level),
      ['ONE', 'QUORUM', 'QUORUM', 'QUORUM'],
    );
  },
);

test.serial('a put that stalls through a whole sweep is indexed before it is acknowledged', async (t) => {
  const servers = new FakeIndex(1, FIRST);
  const sweeping = servers.sleep(500).then(() => sweepSegments(servers.maintainer(100)));
  const [isAcknowledged, swept] = await servers.play(
    Promise.all([servers.client().put('slow', 20 * LEASE_MS), sweeping]),
  );
  t.is(swept.removed, 1);
  t.deepEqual(await servers.play(servers.client().list()), ['slow']);
  t.true(isAcknowledged);
});

test.serial('the engine indexes a key again if its entry was swept while the write was delayed', async (t) => {
  const servers = new FakeCassandra();
  servers.fault = (statement) => {
    if (statement !== WRITE_VALUE) return undefined;
    servers.clock.ms += 2 * INDEX_CACHE_TTL_MS;
    servers.listed.clear();
    return undefined;
  };
  await new Caller(servers).put('slow', 'value');
  t.true(servers.rows.has('slow'));
  t.true(servers.listed.has('slow'));
});

test.serial('an interrupted migration continues from its last checkpoint', async (t) => {
  const servers = new FakeIndex(1, 4);
  const keys = numbered(11_000);
  for (const key of keys) servers.values.set(key, true);
  const session = servers.maintainer(50_000);
  Object.assign(session.deps, {
    onProgress: ({ phase, done }: { phase: string; done: number }) => {
      if (phase === 'indexing values' && done >= 98) throw new Crash();
    },
  });
  await t.throwsAsync(servers.play(buildIndex(session, { oldBuckets: 4, rebuild: false })), { instanceOf: Crash });
  const { indexed } = await servers.play(
    buildIndex(servers.maintainer(50_000), { oldBuckets: undefined, rebuild: false }),
  );
  t.true(indexed < 2_000);
  t.is(
    [...servers.partitions.values()].reduce((sum, { size }) => sum + size, 0),
    keys.length,
  );
});

test.serial('without an index, puts write no entries and scans fail until it is built', async (t) => {
  const servers = await filled(NO_INDEX, ['a', 'b']);
  const client = servers.client();
  t.is(servers.partitions.size, 0);
  await t.throwsAsync(servers.play(client.list()), { code: 'INVALID_ARGUMENT', message: /--no-index.*--rebuild/ });
  t.like(await servers.play(sweepSegments(servers.maintainer(100))), { segments: 0 });
  await servers.play(buildIndex(servers.maintainer(100), { oldBuckets: undefined, rebuild: true }));
  t.deepEqual(await servers.play(client.list()), ['a', 'b']);
});

test.serial('a writing client warns once when the sweep is a day overdue', async (t) => {
  const servers = await filled(FIRST, ['a']);
  const client = servers.client();
  t.deepEqual(servers.warnings, []);
  servers.nowMs += 25 * 3_600_000;
  for (const key of ['b', 'c']) await servers.play(client.put(key));
  t.is(servers.warnings.length, 1);
  t.regex(servers.warnings[0]!, /has not been swept.*fulcrum cassandra sweep/);
  await servers.play(sweepSegments(servers.maintainer(100)));
  await servers.play(servers.client().put('d'));
  t.is(servers.warnings.length, 1);
});

for (const [name, first] of [
  ['sweep', FIRST],
  ['rebuild', FIRST],
  ['migration', 3],
] as const) {
  test.serial(`a ${name} keeps a key whose value is accepted but not committed`, async (t) => {
    const servers = await filled(first, ['created', 'deleted', 'live', 'recreated']);
    servers.values.delete('created');
    servers.values.set('deleted', false).set('recreated', false);
    servers.uncommitted.add('created').add('recreated');
    const [session, { oldBuckets }] = [servers.maintainer(100), servers];
    if (name === 'sweep') await servers.play(sweepSegments(session));
    else await servers.play(buildIndex(session, { oldBuckets, rebuild: true }));
    t.deepEqual(await servers.play(servers.client().list()), ['created', 'live', 'recreated']);
  });
}
