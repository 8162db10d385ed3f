/** Every data call against every option name: an option takes effect, is refused, or causes a warning. */
import test, { type ExecutionContext } from 'ava';
import type { Client, Entry, FulcrumError, PutRow } from '../../../src/index.js';
import { WatchedCluster } from '../watch/watched-cluster.js';

const CALL = 'level timeoutMs signal';
const GET = `${CALL} allowStale knownVersion`;
const PUT = `${CALL} opId ttlMs`;
const SCAN = `${CALL} allowStale prefix from to reverse limit cursor`;

interface Row {
  readonly uses: string;
  readonly refuses?: string;
  readonly run: (target: Client, key: string, options: object) => Promise<unknown>;
}

async function only<R>(entries: Promise<Entry<R>[]>): Promise<R> {
  const entry = (await entries)[0]!;
  if (!entry.ok) throw entry.error;
  return entry.result;
}

async function keysOf(items: AsyncIterable<{ key: string }>): Promise<string[]> {
  const keys = [];
  for await (const { key } of items) keys.push(key);
  return keys;
}

const ON_SESSIONS: Record<string, Row> = {
  get: { uses: GET, run: (db, key, options) => db.get(key, options) },
  put: { uses: PUT, refuses: 'expect keepExpiry', run: (db, key, options) => db.put(key, 1, options) },
  create: { uses: PUT, refuses: 'expect', run: (db, key, options) => db.create(key, 1, options) },
  compareAndSet: {
    uses: `${PUT} expect keepExpiry`,
    run: (db, key, options) => db.compareAndSet(key, 1, { expect: 'absent', ...options }),
  },
  delete: { uses: `${CALL} opId expect`, run: (db, key, options) => db.delete(key, options) },
};
const increment: Row = { uses: PUT, refuses: 'expect', run: (db, key, options) => db.increment(key, 1, options) };
const ON_COLLECTIONS: Record<string, Row> = {
  ...ON_SESSIONS,
  update: { uses: `${PUT} attempts`, refuses: 'expect', run: (db, key, options) => db.update(key, () => 1, options) },
  getMany: { uses: GET, run: (db, key, options) => only(db.getMany([key], options)) },
  putMany: {
    uses: `${CALL} ttlMs`,
    refuses: 'expect opId keepExpiry',
    run: (db, key, options) => only(db.putMany([{ key, value: 1 }], options)),
  },
  'putMany entry': {
    uses: 'ttlMs opId expect',
    run: (db, key, options) => only(db.putMany([{ key, value: 1, ...options }])),
  },
  scan: { uses: SCAN, run: async (db, _, options) => keysOf(db.scan(options)) },
  page: { uses: `${SCAN} offset`, run: async (db, _, options) => (await db.page(options)).items.map(({ key }) => key) },
};
const ON_CLIENTS: Record<string, Row> = {
  ...ON_COLLECTIONS,
  increment,
  resolve: { uses: 'timeoutMs signal', run: (db, key, options) => db.resolve(key, key, options) },
  'nearCache.get': {
    uses: `${CALL} maxAgeMs`,
    run: (db, key, options) => db.nearCache!.get(key, { maxAgeMs: 0, ...options }),
  },
  watch: { uses: 'prefix from to cursor snapshot signal', run: async (db, _, options) => db.watch(options).return() },
  lock: {
    uses: 'ttlMs waitMs signal',
    refuses: 'expect opId timeoutMs',
    run: async (db, key, options) => (await db.lock(key, options)).release(),
  },
};

/** The keys that a scan or page of a, b and c returns with each sample. */
const LISTED: Record<string, string> = {
  prefix: 'b',
  from: 'bc',
  to: 'a',
  reverse: 'cba',
  limit: 'a',
  cursor: 'bc',
  offset: 'c',
};
/** These flags are tested for truth, so no value is invalid. */
const FLAGS = ['allowStale', 'keepExpiry', 'snapshot'];

async function samplesFor(db: Client, lister: Client, call: string): Promise<Record<string, unknown>> {
  for (const key of 'bc') await db.put(key, 0);
  const { version } = await db.put('a', 0);
  await using watch = db.watch();
  const cursor = call === 'watch' ? watch.cursor : (await lister.page({ limit: 1 })).pagination.nextCursor;
  return {
    level: 'ALL',
    timeoutMs: 9_000,
    signal: AbortSignal.abort(),
    allowStale: true,
    knownVersion: version,
    maxAgeMs: 5,
    opId: 'once',
    ttlMs: 600_000,
    expect: version,
    keepExpiry: true,
    attempts: 2,
    waitMs: 9_000,
    prefix: 'b',
    from: 'b',
    to: 'b',
    reverse: true,
    limit: 1,
    cursor,
    offset: 2,
    snapshot: true,
  };
}

type Scenario = (t: ExecutionContext, db: Client, warnings: string[]) => Promise<void>;

const simulated = test.macro(async (t, scenario: Scenario) => {
  const cluster = new WatchedCluster(1);
  await cluster.settle(scenario(t, await cluster.connect(undefined, { nearCache: {} }), cluster.warnings));
});

/** Returns the error code that a sample causes in a call that uses it. */
function failureOf(call: string, name: string): string | undefined {
  if (name === 'expect') return 'CONDITION_FAILED';
  return name === 'signal' && call !== 'watch' ? 'ABORTED' : undefined;
}

for (const [kind, rows, targetOf] of [
  ['client', ON_CLIENTS, (db: Client) => db],
  ['session', { ...ON_SESSIONS, increment }, (db: Client) => db.session()],
  ['collection', ON_COLLECTIONS, (db: Client) => db.collection('')],
] as const) {
  for (const [call, { uses, refuses = '', run }] of Object.entries(rows)) {
    test(`${kind} ${call} ignores no option silently`, simulated, async (t, db, warnings) => {
      const target = targetOf(db) as Client;
      const attempt = (name: string, value: unknown): Promise<{ result?: unknown; code?: string }> =>
        run(target, name, { [name]: value }).then(
          (result) => ({ result }),
          (error: unknown) => ({ code: (error as FulcrumError).code }),
        );
      const checkEffect = async (name: string, value: unknown, result: unknown): Promise<void> => {
        if (Array.isArray(result)) t.is(result.join(''), LISTED[name] ?? 'abc', name);
        if (name === 'ttlMs' && call !== 'lock') t.truthy((await db.get(name)).expiresAtMs);
        if (name === 'opId') t.like(await attempt(name, value), { result: { receipt: { replayed: true } } });
        if (call === 'putMany entry' && (name === 'ttlMs' || name === 'opId')) {
          t.is((await attempt(name, NaN)).code, undefined, `invalid ${name}`);
          t.regex(warnings.splice(0).join(), new RegExp(`ignores "${name}"`));
        } else if (!FLAGS.includes(name)) t.is((await attempt(name, -1)).code, 'INVALID_ARGUMENT', `invalid ${name}`);
      };
      for (const [name, value] of Object.entries(await samplesFor(db, kind === 'session' ? db : target, call))) {
        const { result, code } = await attempt(name, value);
        const seen = { code, warnings: warnings.splice(0).map((text) => text.includes(`"${name}"`)) };
        if (uses.split(' ').includes(name)) {
          t.deepEqual(seen, { code: failureOf(call, name), warnings: [] }, name);
          await checkEffect(name, value, result);
        } else if (refuses.split(' ').includes(name)) {
          t.deepEqual(seen, { code: 'INVALID_ARGUMENT', warnings: [] }, name);
          t.false((await db.get(name)).found, name);
        } else t.deepEqual(seen, { code: undefined, warnings: [true] }, name);
      }
    });
  }
}

test("an entry's options override the batch's and fail only that entry", simulated, async (t, db, warnings) => {
  await db.put('taken', 0);
  const { version } = await db.put('kept', 0, { ttlMs: 600_000 });
  const { expiresAtMs } = await db.get('kept');
  const entries = [
    { key: 'taken', value: 1, expect: 'absent' },
    { key: 'kept', value: 1, expect: version, keepExpiry: true },
    { key: 'forever', value: 1, ttlMs: Infinity },
    { key: 'row', value: 1, opId: null },
  ];
  const codes = (await db.putMany(entries, { ttlMs: 60_000, allSettled: true })).map(({ error }) => error?.code);
  t.deepEqual(codes, ['CONDITION_FAILED', undefined, undefined, undefined]);
  t.is((await db.get('taken')).value, 0);
  t.like(await db.get('kept'), { value: 1, expiresAtMs });
  t.like(await db.get('forever'), { value: 1, expiresAtMs: undefined });
  t.truthy((await db.get('row')).expiresAtMs);
  t.deepEqual(warnings, []);
});

for (const [title, fields, level] of [
  ['a ttlMs of 0', { ttlMs: 0 }],
  ['a null ttlMs', { ttlMs: null }],
  ['a ttlMs that is NaN', { ttlMs: NaN }],
  ['an empty ttlMs', { ttlMs: '' }],
  ['a ttlMs that is text', { ttlMs: '1h' }],
  ['an opId that is a number', { opId: 7 }],
  ['an empty opId', { opId: '' }],
  ['opIds at level ONE', { opId: 'import-7' }, 'ONE'],
] as const) {
  test(`putMany stores entries with ${title} as 0.2.0 did, and warns`, simulated, async (t, db, warnings) => {
    const [name] = Object.keys(fields);
    const keys = level === undefined ? ['a', 'b', 'c'] : ['a'];
    for (const [value, target, ttlMs] of [[1, db, undefined] as const, [2, db.collection(''), 60_000] as const]) {
      const rows = keys.map((key) => ({ key, value, ...fields }) as PutRow);
      for (const { error } of await target.putMany(rows, { ttlMs, level })) t.is(error, undefined);
      for (const key of keys) {
        const read = await db.get(key, { level: 'ALL' });
        t.deepEqual([read.value, read.expiresAtMs !== undefined], [value, ttlMs !== undefined]);
      }
      t.regex(warnings.splice(0).join(), new RegExp(`^FULCRUM_IGNORED_ENTRY_FIELD: putMany ignores "${name}"`));
    }
  });
}

test("an entry's ttlMs overrides its keepExpiry, with a warning", simulated, async (t, db, warnings) => {
  const { version } = await db.put('k', 0);
  await only(db.putMany([{ key: 'k', value: 1, expect: version, keepExpiry: true, ttlMs: 60_000 }]));
  t.truthy((await db.get('k')).expiresAtMs);
  t.regex(warnings.join(), /ignores "keepExpiry"/);
});

test('an entry whose condition cannot be checked is not stored', simulated, async (t, db) => {
  await t.throwsAsync(only(db.putMany([{ key: 'k', value: 1, expect: 'no version' }])), { code: 'INVALID_ARGUMENT' });
  t.false((await db.get('k')).found);
});

test('an undefined expect is unconditional and causes a warning', simulated, async (t, db, warnings) => {
  for (const target of [db, db.session(), db.collection('')]) {
    await db.put('k', 1);
    await target.delete('k', { expect: undefined });
    t.false((await db.get('k')).found);
    t.regex(warnings.splice(0).join(), /^FULCRUM_UNDEFINED_EXPECT: delete/);
  }
  await only(db.putMany([{ key: 'k', value: 1, expect: undefined }]));
  t.regex(warnings.join(), /^FULCRUM_UNDEFINED_EXPECT: putMany/);
});

test('inherited options take effect', simulated, async (t, db) => {
  const options = Object.create({ ttlMs: 60_000 }) as object;
  await db.create('a', 1, options);
  await db.collection('').put('b', 1, options);
  for (const key of 'ab') t.truthy((await db.get(key)).expiresAtMs);
});

test('one options object works for reads, writes and scans', simulated, async (t, db) => {
  const shared = { timeoutMs: 30_000, ttlMs: 3_600_000, allowStale: true, attempts: 5, prefix: 'shared/', limit: 9 };
  await db.create('shared/a', 0, shared);
  await db.putMany([{ key: 'shared/b', value: 0 }], shared);
  await db.put('shared/a', 1, shared);
  await db.update<number>('shared/a', (value = 0) => value + 1, shared);
  await db.delete('shared/b', shared);
  const { version, expiresAtMs } = await db.get('shared/a', shared);
  t.is(typeof expiresAtMs, 'number');
  const conditional = { ...shared, expect: version!, opId: 'shared' };
  await db.compareAndSet('shared/a', 3, conditional);
  t.is((await db.session().get('shared/a', conditional)).value, 3);
  t.is((await db.nearCache!.get('shared/a', conditional)).value, 3);
  t.deepEqual(
    (await db.page(shared)).items.map(({ key }) => key),
    ['shared/a'],
  );
});
