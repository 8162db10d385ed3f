/** `putMany` with database rows: TTLs that `put` refuses, and one `opId` on several entries. */
import test, { type ExecutionContext } from 'ava';
import { TTL_MS_MAX } from '../../../src/core/limits/key-value-limits.js';
import type { Client, PutRow } from '../../../src/index.js';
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
  [Number.MAX_VALUE, TTL_MS_MAX],
] as const) {
  test(`the ${typeof given} ${given} as an entry's ttlMs means ${ttlMs} ms`, simulated, async (t, db) => {
    await db.putMany([{ key: 'k', value: 1, ttlMs: given as number, opId: 'once' }], { ttlMs: 5 });
    // Only a write with the same TTL is a replay.
    t.true((await db.put('k', 1, { ttlMs, opId: 'once' })).receipt.replayed);
  });
}

for (const ttlMs of [-5_000, -2, -1.5, -0.5, -Infinity, '-3']) {
  test(`an entry with the ttlMs ${ttlMs} leaves its key without a value`, simulated, async (t, db, _, warnings) => {
    for (const target of [db, db.collection('c/')]) {
      await target.put('a', 'live');
      const rows = ['a', 'b'].map((key) => ({ key, value: 'expired', ttlMs: ttlMs as number }));
      t.deepEqual(await outcomes(target, rows), ['stored', 'stored']);
      for (const { key } of rows) t.false((await target.get(key)).found);
      t.regex(warnings.splice(0).join(), /negative/);
    }
  });
}

for (const given of [-1, '-1', -1n]) {
  test(`the ${typeof given} -1 as an entry's ttlMs means no expiry`, simulated, async (t, db, _, warnings) => {
    const asynchronous = {
      '~standard': { version: 1, vendor: 'test', validate: async (value: unknown) => ({ value }) },
    } as const;
    const targets = [db, db.collection('plain/'), db.collection('checked/', asynchronous)];
    for (const [index, target] of targets.entries())
      for (const options of [{}, { ttlMs: 60_000 }]) {
        const opId = `${index}/${options.ttlMs}`;
        const { version } = await target.put('conditional', 'old', { ttlMs: 60_000 });
        await target.put('expiring', 'old', { ttlMs: 60_000 });
        const rows = [
          { key: 'expiring' },
          { key: 'conditional', expect: version },
          { key: 'once', opId },
          { key: 'shared', opId },
        ].map((row) => ({ ...row, value: opId, ttlMs: given as number }));
        await target.putMany(rows, options);
        for (const { key } of rows) t.like(await target.get(key), { value: opId, expiresAtMs: undefined }, key);
      }
    t.deepEqual(warnings, []);
  });
}

test('an expired entry obeys its condition and its opId', simulated, async (t, db) => {
  const { version } = await db.put('a', 0);
  await db.put('b', 0);
  const expired = (key: string, expect: string): PutRow => ({ key, value: 1, ttlMs: -2, expect, opId: key });
  const rows = [expired('a', version), expired('b', 'absent'), expired('c', 'absent')];
  t.deepEqual(await outcomes(db, rows), ['stored', 'CONDITION_FAILED', 'stored']);
  t.false((await db.get('a')).found);
  await db.put('a', 'new');
  t.deepEqual(await outcomes(db, rows), ['replayed', 'CONDITION_FAILED', 'replayed']);
  t.is((await db.get('a')).value, 'new');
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
