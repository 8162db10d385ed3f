/** Every data call against every option name: an option takes effect, is refused, or is listed as harmless. */
import test, { type ExecutionContext } from 'ava';
import type { Client, Entry, FulcrumError } from '../../../src/index.js';
import { WatchedCluster } from '../watch/watched-cluster.js';

const CALL = 'level timeoutMs signal';
const GET = `${CALL} allowStale knownVersion`;
const PUT = `${CALL} opId ttlMs`;
const READ_IGNORES = 'allowStale allSettled knownVersion maxAgeMs opId ttlMs expect keepExpiry attempts';
const WRITE_IGNORES = 'allowStale allSettled attempts';
const DELETE_IGNORES = `${WRITE_IGNORES} maxAgeMs ttlMs keepExpiry`;
const KEEPS_EXPIRY = `${WRITE_IGNORES} keepExpiry`;
const SCAN = `${CALL} allowStale prefix from to reverse limit cursor`;

interface Row {
  readonly uses: string;
  /** The options of other calls that are harmless here. All others are refused. */
  readonly ignores: string;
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
  get: { uses: GET, ignores: READ_IGNORES, run: (db, key, options) => db.get(key, options) },
  put: { uses: PUT, ignores: WRITE_IGNORES, run: (db, key, options) => db.put(key, 1, options) },
  create: { uses: PUT, ignores: KEEPS_EXPIRY, run: (db, key, options) => db.create(key, 1, options) },
  compareAndSet: {
    uses: `${PUT} expect keepExpiry`,
    ignores: `${WRITE_IGNORES} knownVersion`,
    run: (db, key, options) => db.compareAndSet(key, 1, { expect: 'absent', ...options }),
  },
  delete: { uses: `${CALL} opId expect`, ignores: DELETE_IGNORES, run: (db, key, options) => db.delete(key, options) },
};
const increment: Row = { uses: PUT, ignores: KEEPS_EXPIRY, run: (db, key, options) => db.increment(key, 1, options) };
const ON_COLLECTIONS: Record<string, Row> = {
  ...ON_SESSIONS,
  update: {
    uses: `${PUT} attempts`,
    ignores: KEEPS_EXPIRY,
    run: (db, key, options) => db.update(key, () => 1, options),
  },
  deleteMany: {
    uses: `${CALL} allSettled`,
    ignores: DELETE_IGNORES,
    run: (db, key, options) => only(db.deleteMany([key], options)),
  },
  getMany: {
    uses: `${GET} allSettled`,
    ignores: READ_IGNORES,
    run: (db, key, options) => only(db.getMany([key], options)),
  },
  putMany: {
    uses: `${CALL} ttlMs allSettled`,
    ignores: WRITE_IGNORES,
    run: (db, key, options) => only(db.putMany([{ key, value: 1 }], options)),
  },
  'putMany entry': {
    uses: 'ttlMs opId expect',
    ignores: '',
    run: (db, key, options) => only(db.putMany([{ key, value: 1, ...options }])),
  },
  scan: { uses: SCAN, ignores: READ_IGNORES, run: async (db, _, options) => keysOf(db.scan(options)) },
  count: {
    uses: `${CALL} allowStale prefix from to`,
    ignores: `${READ_IGNORES} reverse`,
    run: (db, _, options) => db.count(options),
  },
  page: {
    uses: `${SCAN} offset`,
    ignores: READ_IGNORES,
    run: async (db, _, options) => (await db.page(options)).items.map(({ key }) => key),
  },
};
const ON_CLIENTS: Record<string, Row> = {
  ...ON_COLLECTIONS,
  increment,
  resolve: {
    uses: 'timeoutMs signal',
    ignores: `${READ_IGNORES} level`,
    run: (db, key, options) => db.resolve(key, key, options),
  },
  'nearCache.get': {
    uses: `${CALL} maxAgeMs`,
    ignores: READ_IGNORES,
    run: (db, key, options) => db.nearCache!.get(key, { maxAgeMs: 0, ...options }),
  },
  watch: {
    uses: 'prefix from to cursor snapshot signal',
    ignores: READ_IGNORES.replace('knownVersion', ''),
    run: async (db, _, options) => db.watch(options).return(),
  },
  snapshot: {
    uses: 'timeoutMs signal',
    ignores: `${READ_IGNORES} snapshot`,
    run: async (db, key, options) => (await db.snapshot([key], options))[0],
  },
  commit: {
    uses: 'timeoutMs signal opId',
    ignores: WRITE_IGNORES,
    run: (db, key, options) => db.atomic().put(key, 1).commit(options),
  },
  'put in a transaction': {
    uses: 'ttlMs keepExpiry',
    ignores: `${WRITE_IGNORES} timeoutMs`,
    run: async (db, key, options) => db.atomic().put(key, 1, options).commit(),
  },
  lock: {
    uses: 'ttlMs waitMs signal',
    ignores: 'allowStale allSettled keepExpiry',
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
    allSettled: true,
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
  for (const [call, { uses, ignores, run }] of Object.entries(rows)) {
    test(`${kind} ${call} uses or refuses every option that is not harmless`, simulated, async (t, db, warnings) => {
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
        t.is((await attempt(name, -1)).code, 'INVALID_ARGUMENT', `invalid ${name}`);
      };
      for (const [name, value] of Object.entries(await samplesFor(db, kind === 'session' ? db : target, call))) {
        const { result, code } = await attempt(name, value);
        if (uses.split(' ').includes(name)) {
          t.is(code, failureOf(call, name), name);
          await checkEffect(name, value, result);
        } else if (ignores.split(' ').includes(name)) t.is(code, undefined, name);
        else {
          t.is(code, 'INVALID_ARGUMENT', name);
          t.false((await db.get(name)).found, name);
        }
      }
      t.deepEqual(warnings, []);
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

test('an entry whose condition cannot be checked is not stored', simulated, async (t, db) => {
  await t.throwsAsync(only(db.putMany([{ key: 'k', value: 1, expect: 'no version' }])), { code: 'INVALID_ARGUMENT' });
  t.false((await db.get('k')).found);
});

test('every write refuses an undefined expect, unless it requires an absent key', simulated, async (t, db) => {
  await db.put('k', 0);
  for (const [call, { run, ignores }] of Object.entries(ON_CLIENTS)) {
    if (ignores.includes('expect')) continue;
    const targets = [db, ...(call in ON_SESSIONS ? [db.session(), db.collection('')] : [])] as Client[];
    const code = call === 'create' ? 'CONDITION_FAILED' : 'INVALID_ARGUMENT';
    for (const target of targets) await t.throwsAsync(run(target, 'k', { expect: undefined }), { code }, call);
  }
  t.is((await db.get('k')).value, 0);
});

test('an option is harmless if the call does what it asks for', simulated, async (t, db) => {
  for (const [call, harmless, risky] of [
    ['commit', { level: 'ONE' }, { level: 'ALL' }],
    ['put', { maxAgeMs: 5, ttlMs: 5 }, { maxAgeMs: 5, ttlMs: undefined }],
    ['put', { keepExpiry: false }, { keepExpiry: 'false' }],
    ['get', { waitMs: 5, timeoutMs: 900 }, { waitMs: 5 }],
    ['get', { prefix: undefined, cursor: null, offset: 0, reverse: false, snapshot: false }, { prefix: true }],
    ['update', { keepExpiry: false, ttlMs: 5 }, { keepExpiry: true, ttlMs: 5 }],
    ['update', { keepExpiry: true }, { keepExpiry: false }],
    ['increment', { keepExpiry: true }, { keepExpiry: false }],
    ['lock', { attempts: 1, timeoutMs: 900, waitMs: 900 }, { attempts: 1 }],
  ] as const) {
    await t.notThrowsAsync(ON_CLIENTS[call]!.run(db, call, harmless), call);
    await t.throwsAsync(ON_CLIENTS[call]!.run(db, call, risky), { code: 'INVALID_ARGUMENT' }, call);
  }
});

test('inherited options take effect', simulated, async (t, db) => {
  const options = Object.create({ ttlMs: 60_000 }) as object;
  await db.create('a', 1, options);
  await db.collection('').put('b', 1, options);
  for (const key of 'ab') t.truthy((await db.get(key)).expiresAtMs);
});

test('one options object works for reads, writes and scans', simulated, async (t, db) => {
  const shared = { timeoutMs: 30_000, ttlMs: 3_600_000, allowStale: true, attempts: 5 };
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
