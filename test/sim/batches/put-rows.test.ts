/** `putMany` with database rows: columns of any type, and one `opId` on several entries. */
import test, { type ExecutionContext } from 'ava';
import { TTL_MS_MAX } from '../../../src/core/limits/key-value-limits.js';
import type { Client, PutRow } from '../../../src/index.js';
import { fc } from '../../property-testing.js';
import { WatchedCluster } from '../watch/watched-cluster.js';

type Scenario = (t: ExecutionContext, db: Client, other: Client, warnings: string[]) => Promise<void>;

const simulated = test.macro(async (t, scenario: Scenario) => {
  const cluster = new WatchedCluster(1);
  await cluster.settle(scenario(t, await cluster.connect(), await cluster.connect(), cluster.warnings));
});

function rowsOf(keys: string, opId = 'import-7'): PutRow[] {
  return keys.split('').map((key) => ({ key, value: 'old', opId }));
}

/** Returns `stored`, `replayed` or the error code of each entry. */
async function outcomes(db: Pick<Client, 'putMany'>, rows: readonly PutRow[]): Promise<string[]> {
  const entries = await db.putMany(rows, { allSettled: true });
  return entries.map(({ result, error }) => error?.code ?? (result!.receipt.replayed ? 'replayed' : 'stored'));
}

for (const [given, ttlMs] of [
  [60_000.25, 60_001],
  ['60000', 60_000],
  [' 60000.5', 60_001],
  [60_000n, 60_000],
] as const) {
  test(`the ${typeof given} ${given} as an entry's ttlMs means ${ttlMs} ms`, simulated, async (t, db) => {
    await db.putMany([{ key: 'k', value: 1, ttlMs: given as number, opId: 'once' }], { ttlMs: 5 });
    // Only a write with the same TTL is a replay.
    t.true((await db.put('k', 1, { ttlMs, opId: 'once' })).receipt.replayed);
  });
}

/** For each field, the values that an entry honors. Any other must fail it. */
const VALID = {
  ttlMs: [60_000, '60000', 60_000n, Infinity, null, undefined],
  opId: ['id', null, undefined],
  expect: ['current', null],
  keepExpiry: [true, false, null, undefined],
  expiresAtMs: [null, undefined],
  ttl: [null, undefined],
};
const INVALID = [0, -1, '-1', -1n, -2, -0.5, -Infinity, NaN, '', {}, [], new Date(0), TTL_MS_MAX + 1];
const fieldsOfRow = fc
  .record(
    Object.fromEntries(Object.entries(VALID).map(([name, values]) => [name, fc.constantFrom<unknown>(...values)])),
    { requiredKeys: [] },
  )
  .chain((valid) => {
    const invalid = fc
      .tuple(fc.constantFrom(...Object.keys(VALID)), fc.constantFrom<unknown>(...INVALID))
      .filter(([name, value]) => name !== 'opId' || value !== '-1');
    const flaw = fc.oneof(invalid, fc.constantFrom<[string, unknown]>(['expect', undefined], ['ttlMs', '30m']));
    return fc.tuple(fc.constant(valid), fc.option(flaw, { freq: 2 }));
  });

test(
  'an entry is written with every protection that it asks for, or refused',
  simulated,
  async (t, db, _, warnings) => {
    let run = 0;
    const property = fc.property(fieldsOfRow, async ([valid, flaw]) => {
      const key = `k${run++}`;
      const { version } = await db.put(key, 'old', { ttlMs: 900_000 });
      const before = await db.get(key);
      const row: Record<string, unknown> = { key, value: 'new', ...valid };
      if (row['opId'] === 'id') row['opId'] = key;
      if (row['expect'] === 'current') row['expect'] = version;
      const { ttlMs, opId, expect, keepExpiry } = row as Partial<PutRow>;
      const isRefused = flaw !== null || (keepExpiry === true && (expect == null || ttlMs != null));
      const rows = [{ ...row, ...(flaw && { [flaw[0]]: flaw[1] }) } as unknown as PutRow];
      t.deepEqual(await outcomes(db, rows), [isRefused ? 'INVALID_ARGUMENT' : 'stored']);
      const after = await db.get(key);
      if (isRefused) return void t.is(after.version, version);
      t.is(after.value, 'new');
      if (keepExpiry === true) t.is(after.expiresAtMs, before.expiresAtMs);
      else t.is(after.expiresAtMs !== undefined, ttlMs != null && ttlMs !== Infinity);
      const unprotected = expect == null ? 'stored' : 'CONDITION_FAILED';
      t.deepEqual(await outcomes(db, rows), [opId == null ? unprotected : 'replayed']);
    });
    await fc.assert(property, { numRuns: 200 });
    t.deepEqual(warnings, []);
  },
);

test('an entry with an opId is refused at level ONE', simulated, async (t, db) => {
  await t.throwsAsync(db.putMany(rowsOf('ab'), { level: 'ONE' }), { code: 'INVALID_ARGUMENT', message: /2 of 2/ });
});

test('scan items and read results are refused, and the advice keeps their expiry', simulated, async (t, db) => {
  await db.putMany([
    { key: 'a', value: 1, ttlMs: 60_000 },
    { key: 'b', value: 1 },
  ]);
  const { items } = await db.page();
  const reads = (await db.getMany(['a', 'b', 'missing'])).map(({ result }) => result);
  for (const target of [db, db.collection('')])
    for (const rows of [items, reads]) t.deepEqual([...new Set(await outcomes(target, rows))], ['INVALID_ARGUMENT']);
  await t.throwsAsync(db.putMany(items), { message: /expect: version, keepExpiry: true/ });
  await db.putMany(items.map(({ key, version }) => ({ key, value: 2, expect: version, keepExpiry: true })));
  const nowMs = db.clusterTimeMs();
  await db.putMany(
    items.map(({ key, value, expiresAtMs }) => ({ key: `c${key}`, value, ttlMs: expiresAtMs && expiresAtMs - nowMs })),
  );
  const [a, b, copyOfA, copyOfB] = (await db.page()).items.map(({ expiresAtMs }) => expiresAtMs);
  t.deepEqual([a, b, copyOfB], [items[0]!.expiresAtMs, undefined, undefined]);
  t.true(Math.abs(copyOfA! - a!) < 1_000);
});

for (const batches of ['abc abc', 'abc cba', 'abc bc', 'abc c b a', 'a cba', 'b a c abc', 'ab cd dcba', 'aab bba']) {
  test(`the batches "${batches}" with one opId write each key once`, simulated, async (t, db, other, warnings) => {
    const written = new Set<string>();
    for (const [index, keys] of batches.split(' ').entries()) {
      const rows = rowsOf(keys, 'x'.repeat(255));
      for (const { error } of await (index % 2 === 0 ? db : other).putMany(rows)) t.is(error, undefined);
      for (const key of new Set(keys)) {
        t.is((await db.get(key)).value, written.has(key) ? 'new' : 'old', `${key} after ${keys}`);
        await db.put(key, 'new');
        written.add(key);
      }
    }
    t.deepEqual(warnings, []);
  });
}

test('concurrent batches in different orders write each key once', simulated, async (t, db, other) => {
  const rows = Array.from({ length: 300 }, (_, index) => ({ key: `k${index}`, value: index, opId: 'import-7' }));
  const [first, second] = await Promise.all([db.putMany(rows), other.putMany(rows.toReversed())]);
  t.true(first.every(({ ok }) => ok));
  t.deepEqual(
    first.map(({ result }) => result.version),
    second.map(({ result }) => result.version).reverse(),
  );
});

test('a shared opId protects the same key in two collections, and the longest key', simulated, async (t, db) => {
  const rows = [...rowsOf('ab'), { key: 'k'.repeat(1_022), value: 'old', opId: 'import-7' }];
  for (const outcome of ['stored', 'replayed'])
    for (const prefix of ['x/', 'y/'])
      t.deepEqual(await outcomes(db.collection(prefix), rows), [outcome, outcome, outcome]);
});

test('close waits for the entries of a shared opId', simulated, async (t, db, other) => {
  await other.putMany(rowsOf('a'));
  const [found] = await Promise.all([outcomes(db, rowsOf('bac')), db.close()]);
  t.deepEqual(found, ['stored', 'replayed', 'stored']);
});

test('a repeat with other values fails every entry', simulated, async (t, db) => {
  await db.putMany(rowsOf('ab'));
  for (const keys of ['ab', 'ba']) {
    const changed = rowsOf(keys).map((row) => ({ ...row, value: 'changed' }));
    t.deepEqual(await outcomes(db, changed), ['OP_MISMATCH', 'OP_MISMATCH']);
  }
});

test('an invalid entry does not affect the others with its opId', simulated, async (t, db) => {
  const invalid = ['', 1n as unknown as string].map((key) => ({ key, value: 1, opId: 'import-7' }));
  const found = await outcomes(db, [invalid[0]!, ...rowsOf('ab'), invalid[1]!]);
  t.deepEqual(found, ['INVALID_ARGUMENT', 'stored', 'stored', 'INVALID_ARGUMENT']);
});

test('of the entries with one key and one opId, the last is stored', simulated, async (t, db) => {
  const rows = rowsOf('abab').map((row, value) => ({ ...row, value }));
  t.true((await db.putMany(rows)).every(({ ok }) => ok));
  t.deepEqual([(await db.get('a')).value, (await db.get('b')).value], [2, 3]);
  const conditional = rowsOf('cc').map((row, value) => ({ ...row, value, expect: 'absent' }));
  t.deepEqual((await outcomes(db, conditional)).sort(), ['OP_MISMATCH', 'stored']);
});

test(
  'the first entry uses the opId itself, and the others a key that all releases derive',
  simulated,
  async (t, db) => {
    await db.putMany(rowsOf('ab'));
    t.like(await db.resolve('a', 'import-7'), { outcome: 'applied' });
    t.like(await db.resolve('b', 'entry/BjOgAwKV6Kav7CDQo0wI89ojtlTlARX1XtyuAqzWwag'), { outcome: 'applied' });
  },
);
