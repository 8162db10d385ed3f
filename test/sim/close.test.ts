/** Closes a client during each kind of call, and compares the outcome with that of an undisturbed call. */
import test from 'ava';
import type { ClientOptions } from '../../src/client/calls/options.js';
import type { Client } from '../../src/client/client.js';
import type { Collection } from '../../src/client/collections/collection.js';
import type { Session } from '../../src/client/session/session.js';
import { FulcrumError } from '../../src/core/errors.js';
import { WatchedCluster } from './watch/watched-cluster.js';

/** `fresh` is an unused prefix. */
type Call<Target> = (target: Target, fresh: string) => Promise<unknown>;
type Calls<Target> = Record<string, Call<Target>>;

/** More than the first page of a scan. */
const STORED = Array.from({ length: 70 }, (_, index) => ({ key: `stored/${index}`, value: 1 }));
const KEYS = STORED.slice(0, 3).map(({ key }) => key);
const [KEY, RANGE] = ['stored/0', { prefix: 'stored/' }];
/** Has no code, because a schema that fails to read makes its call fail with INVALID_ARGUMENT. */
const CLOSED = { message: /client is closed/ };

const KEY_CALLS: Calls<Client | Session | Collection> = {
  get: (db) => db.get(KEY),
  put: (db, fresh) => db.put(fresh, 1),
  compareAndSet: (db, fresh) => db.compareAndSet(fresh, 1, { expect: 'absent' }),
  create: (db, fresh) => db.create(fresh, 1),
  delete: (db, fresh) => db.delete(fresh),
};
const COUNTER_CALLS: Calls<Client | Session> = {
  increment: (db, fresh) => db.increment(fresh),
  'increment with a TTL': (db, fresh) => db.increment(fresh, 1, { ttlMs: 3_600_000 }),
};
const STORE_CALLS: Calls<Client | Collection> = {
  ...KEY_CALLS,
  update: (db, fresh) => db.update(fresh, async () => (await db.get(KEY)).value),
  getAndDelete: async (db, fresh) => (await Promise.all([db.update(fresh, () => 1), db.getAndDelete(fresh)]))[1],
  expire: (db) => db.expire(KEY, 3_600_000),
  getMany: (db) => db.getMany(KEYS),
  // Entries that share an opId wait for the first one.
  putMany: (db, fresh) => db.putMany(KEYS.map((key) => ({ key: fresh + key, value: 1, opId: fresh }))),
  deleteMany: (db, fresh) => db.deleteMany(KEYS.map((key) => fresh + key)),
  deletePrefix: (db, fresh) => db.deletePrefix(`${fresh}old/`, { onProgress: () => db.put(fresh, 1) }),
  scan: (db) => db.scan({ ...RANGE, limit: 2 }).next(),
  scanKeys: (db) => db.scanKeys(RANGE).next(),
  page: (db) => db.page({ ...RANGE, limit: 2 }),
  pageKeys: (db) => db.pageKeys(RANGE),
  count: (db) => db.count(RANGE),
  'count with onProgress': (db, fresh) => db.count({ ...RANGE, onProgress: () => db.put(fresh, 1) }),
};
const CLIENT_CALLS: Calls<Client> = {
  ...STORE_CALLS,
  ...COUNTER_CALLS,
  putUnlessLock: (db, fresh) => db.putUnlessLock(fresh, 1, {}),
  deleteUnlessLock: (db, fresh) => db.deleteUnlessLock(fresh, {}),
  resolve: (db, fresh) => db.resolve(fresh, fresh),
  transaction: (db, fresh) =>
    db.transaction(async (tx) => tx.put(fresh, [await tx.get(KEY), await db.get(KEY)].length)),
  atomic: (db, fresh) => db.atomic().put(fresh, 1).commit(),
  'atomic with a schema': (db, fresh) => db.atomic().collection(checked(db)).put(fresh, 1).commit(),
  snapshot: (db) => db.snapshot(KEYS),
  resolveTransaction: (db, fresh) => db.resolveTransaction(fresh),
  nearCache: (db) => db.nearCache!.get(KEY),
};

const COLLECTION_CALLS: Calls<Collection> = {
  ...STORE_CALLS,
  migrate: (db) => db.migrate({ onProgress: () => db.get(KEY) }),
};

/** Returns a collection whose schema is asynchronous and reads through the client. */
function checked(db: Client): Collection {
  const validate = async (value: unknown) => (await db.get(KEY), await db.get(KEY), { value });
  return db.collection('', { '~standard': { version: 1, vendor: 'test', validate } });
}

function through<Target>(title: string, calls: Calls<Target>, open: (db: Client) => Target): [string, Call<Client>][] {
  return Object.entries(calls).map(([name, call]) => [`${title}.${name}`, (db, fresh) => call(open(db), fresh)]);
}

const CALLS = [
  ...Object.entries(CLIENT_CALLS),
  ...through('session', { ...KEY_CALLS, ...COUNTER_CALLS }, (db) => db.session()),
  ...through('collection', COLLECTION_CALLS, checked),
];

/** Returns the errors and the fields that do not depend on the time, the keys or the route of a call. */
function summarize(outcome: unknown): unknown {
  if (outcome instanceof Error) return outcome.message;
  if (typeof outcome !== 'object' || outcome === null) return outcome;
  if (Array.isArray(outcome)) return outcome.map(summarize);
  const names = ['error', 'result', 'found', 'value', 'deleted', 'items', 'keys', 'outcome'];
  return names.map((name) => summarize(Reflect.get(outcome, name)));
}

async function setUp(isExternal = false, options: ClientOptions = {}) {
  const cluster = new WatchedCluster(1);
  cluster.isExternal = isExternal;
  const other = await cluster.connect();
  await cluster.settle(other.putMany(STORED));
  const connect = (): Promise<Client> => cluster.connect(undefined, { nearCache: { maxAgeMs: 1_000 }, ...options });
  return { cluster, other, connect };
}

for (const [title, isExternal, options] of [
  ['', false, {}],
  [' under a throttle', false, { throttle: { ratePerSecond: 50, burst: 2 } }],
  [' on a back end that coordinates no scans', true, {}],
] as const)
  test(`every call that started before close() finishes as it would have${title}`, async (t) => {
    const { cluster, other, connect } = await setUp(isExternal, options);
    const isSupported = ([name]: (typeof CALLS)[number]): boolean =>
      !isExternal || !/transaction|atomic|snapshot/i.test(name);
    for (const [name, call] of CALLS.filter(isSupported)) {
      const run = async (fresh: string, closeAfterMs?: number): Promise<unknown> => {
        const db = await connect();
        if (name.endsWith('deletePrefix')) await cluster.settle(other.put(`${fresh}old/1`, 1));
        const outcome = call(db, fresh);
        outcome.catch(() => undefined);
        if (closeAfterMs === undefined) await cluster.settle(outcome);
        else if (closeAfterMs > 0) await cluster.pass(closeAfterMs);
        // The outcome may need a few more microtasks to reach the caller.
        const closed = db.close().then(() => new Promise((resolve) => process.nextTick(resolve)));
        const first = Promise.race([outcome, closed.then(() => new Error('close() did not wait'))]);
        return summarize(await cluster.settle(first.catch((error: unknown) => error)));
      };
      const expected = await run(`${name}/undisturbed/`);
      for (const delayMs of [0, 1 + cluster.random.below(60)])
        t.deepEqual(await run(`${name}/${delayMs}/`, delayMs), expected, `${name}, closed after ${delayMs} ms`);
    }
  });

test('every call that starts after close() is refused, even while an earlier one runs', async (t) => {
  const { cluster, connect } = await setUp();
  const db = await connect();
  const [running, closed] = [db.count(RANGE), db.close()];
  const outcomes = CALLS.map(([, call]) => call(db, 'late/').catch((error: unknown) => error));
  for (const [index, outcome] of (await cluster.settle(Promise.all(outcomes))).entries()) {
    const [name] = CALLS[index]!;
    t.true(outcome instanceof FulcrumError && outcome.definite && CLOSED.message.test(outcome.message), name);
  }
  t.is((await cluster.settle(Promise.all([running, closed])))[0], STORED.length);
});

test('the tests of close() cover every method that sends requests', async (t) => {
  const db = await new WatchedCluster(1).connect();
  // `close()` ends watches and waiting locks. The other members send nothing.
  const exempt = `constructor close watch liveMap lock index cluster breakers metrics onEvent session collection token keys forget`;
  const internal = 'withTap localNodeId queuedCalls clusterTimeMs readLocal subscribeToKeys listKeys deletePrefixIn';
  const untested = (target: object, calls: object): string[] =>
    Object.getOwnPropertyNames(Object.getPrototypeOf(target)).filter(
      (name) => !(name in calls || `${exempt} ${internal}`.split(' ').includes(name)),
    );
  t.deepEqual(untested(db, CLIENT_CALLS), []);
  t.deepEqual(untested(checked(db), COLLECTION_CALLS), []);
  // A session refuses these three.
  t.deepEqual(untested(db.session(), { ...KEY_CALLS, ...COUNTER_CALLS }), ['transaction', 'atomic', 'snapshot']);
});

test('callers that never pause do not keep close() waiting', async (t) => {
  const { cluster, connect } = await setUp();
  const db = await connect();
  const loops = [KEY_CALLS['put']!, STORE_CALLS['update']!].flatMap((call, index) =>
    [db, checked(db)].map(async (target) => {
      for (;;) await call(target, `loop/${index}`);
    }),
  );
  const ended = loops.map((loop) => t.throwsAsync(loop, CLOSED));
  await cluster.pass(100);
  await cluster.settle(Promise.all([db.close(), ...ended]));
});

test('an onProgress callback may await close()', async (t) => {
  const { cluster, connect } = await setUp();
  const [counter, deleter] = [await connect(), await connect()];
  t.is(await cluster.settle(counter.count({ ...RANGE, onProgress: () => counter.close() })), STORED.length);
  const deletion = deleter.deletePrefix(RANGE.prefix, { onProgress: () => deleter.close() });
  t.deepEqual(await cluster.settle(deletion), { deleted: STORED.length });
  await t.throwsAsync(counter.get(KEY), { code: 'UNAVAILABLE' });
});

test('close() aborts a lease at once, but holds its lock until the running calls have finished', async (t) => {
  const { cluster, other, connect } = await setUp();
  const db = await connect();
  const lease = await cluster.settle(db.lock('job', { ttlMs: 1_000 }));
  let resume!: () => void;
  const resumed = new Promise<void>((resolve) => (resume = resolve));
  const [deletion, closed] = [db.deletePrefix(RANGE.prefix, { onProgress: () => resumed }), db.close()];
  t.true(lease.signal.aborted);
  await t.throwsAsync(cluster.settle(other.lock('job', { waitMs: 3_000 })), { code: 'TIMEOUT' });
  resume();
  await cluster.settle(Promise.all([deletion, closed]));
  await t.notThrowsAsync(cluster.settle(other.lock('job', { waitMs: 0 })));
});
