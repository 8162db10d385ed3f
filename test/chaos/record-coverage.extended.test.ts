/** Checks that `recordHistory` records every SDK method, except those listed here as not reading or writing values. */
import test from 'ava';
import { pairOperations } from '../../chaos/checkers/operation.js';
import { parseHistory, serializeHistory } from '../../chaos/history.js';
import { check, recordHistory, renderVerdicts, type HistoryEvent } from '../../chaos/index.js';
import { startCluster, type LocalCluster } from '../../cluster/index.js';
import { waitUntil } from '../../cluster/processes/wait.js';
import type { Collection } from '../../src/client/collections/collection.js';
import type { Session } from '../../src/client/session/session.js';
import type { Client } from '../../src/index.js';

/**
 * For each SDK method, the operation kinds that must be recorded and a function that calls the method. The function
 * receives an existing key and its current version.
 */
type Uses<T> = Record<string, readonly [kinds: string, use: (target: T, key: string, version: string) => unknown]>;

const KEY_CALLS: Uses<Client | Session | Collection> = {
  get: ['get', (db, key) => db.get(key)],
  put: ['put', (db, key) => db.put(key, 'new')],
  compareAndSet: ['cas', (db, key, expect) => db.compareAndSet(key, 'new', { expect })],
  create: ['create', (db, key) => db.create(`${key}/new`, 'new')],
  delete: ['delete', (db, key) => db.delete(key)],
};

const STORE_CALLS: Uses<Client | Collection> = {
  ...KEY_CALLS,
  update: ['get cas', (db, key) => db.update(key, () => 'new')],
  getAndDelete: ['get delete', (db, key) => db.getAndDelete(key)],
  expire: ['get cas', (db, key) => db.expire(key, 600_000)],
  getMany: ['get', (db, key) => db.getMany([key])],
  putMany: ['put', (db, key) => db.putMany([{ key, value: 'new' }])],
  scan: ['get', (db, prefix) => first(db.scan({ prefix }))],
  page: ['get', (db, prefix) => db.page({ prefix, cursor: null })],
  deleteMany: ['delete', (db, key) => db.deleteMany([key])],
  deletePrefix: ['delete', (db, prefix) => db.deletePrefix(prefix)],
  watch: ['get', (db, key) => first(db.watch({ key, snapshot: true }))],
};

/** These methods return neither values nor versions. */
const KEY_LISTINGS = ['scanKeys', 'pageKeys', 'count'];

const COUNTER_CALLS: Uses<Client | Session> = {
  increment: ['put', (db, key) => db.increment(`${key}/count`)],
};

let cluster: LocalCluster;
let client: Client;

test.before(async () => {
  cluster = await startCluster({ nodes: 1 });
  client = await cluster.connect({ nearCache: { maxAgeMs: 600_000 } });
});
test.after.always(() => cluster.stop());

async function first<T>(items: AsyncIterable<T>): Promise<T | undefined> {
  for await (const item of items) return item;
  return undefined;
}

function membersOf(target: object): string[] {
  if (target === Object.prototype) return [];
  const own = Object.getOwnPropertyNames(target).filter((name) => name !== 'constructor');
  return [...own, ...membersOf(Object.getPrototypeOf(target) as object)];
}

function covers<T extends object>(
  name: string,
  open: (db: Client) => T,
  uses: Uses<NoInfer<T>>,
  exempt: readonly string[],
): void {
  test.serial(`every member of a ${name} is either recorded in the history or listed as exempt`, (t) => {
    const uncovered = membersOf(open(client)).filter((member) => !(member in uses) && !exempt.includes(member));
    t.deepEqual(uncovered, [], 'record these in chaos/record-history.ts, or list them here if they transfer no values');
  });
  for (const [method, [kinds, use]] of Object.entries(uses)) {
    test.serial(`recordHistory records calls of ${name}.${method}`, async (t) => {
      const db = recordHistory(client);
      const key = `${name}/${method}/key`;
      const { version } = await db.put(name === 'collection' ? `items/${key}` : key, 'old');
      await use(open(db), key, version);
      const recorded = pairOperations(db.history)
        .slice(1)
        .filter(({ outcome }) => outcome === 'ok');
      t.is([...new Set(recorded.map(({ kind }) => kind))].join(' '), kinds);
      const result = check(parseHistory(serializeHistory(db.history)), { replicas: 1 });
      t.is(result.verdict, 'valid', renderVerdicts(result));
      if (kinds !== 'get') return;
      const corrupted = db.history.map((event) => (event.kind === 'get' ? { ...event, value: 'wrong' } : event));
      t.is(check(corrupted).verdict, 'invalid');
    });
  }
}

covers(
  'client',
  (db) => db,
  {
    ...STORE_CALLS,
    ...COUNTER_CALLS,
    atomic: ['commit', (db, key, version) => db.atomic().check(key, version).delete(key).commit()],
    snapshot: ['snapshot', (db, key) => db.snapshot([key, `${key}/absent`])],
    transaction: ['get commit', (db, key) => db.transaction(async (tx) => tx.put(key, [(await tx.get(key)).value]))],
    resolveTransaction: ['resolve', (db, key) => db.resolveTransaction(key)],
    lock: ['get cas', async (db, key) => (await db.lock(`${key}/lock`)).release()],
  },
  [
    ...KEY_LISTINGS,
    // These members have their own recording tests below.
    ...['session', 'collection', 'nearCache'],
    // These members do not read or write values, so there is nothing to record.
    ...['cluster', 'breakers', 'metrics', 'onEvent', 'close', 'resolve'],
    // These members are internal to the SDK.
    ...['dispatch', 'updater', 'incrementer', 'localNodeId', 'readLocal', 'subscribeToKeys', 'listKeys', 'withTap'],
    'clusterTimeMs',
    'deletePrefixIn',
    'putUnlessLock',
    'deleteUnlessLock',
    'queuedCalls',
    ...['transactionRunner', 'edits', 'collectionDeps'],
  ],
);
covers<Session>('session', (db) => db.session(), { ...KEY_CALLS, ...COUNTER_CALLS }, [
  ...['token', 'keys', 'forget'],
  // Sessions refuse these calls.
  ...['transaction', 'atomic', 'snapshot'],
]);
covers<Collection>(
  'collection',
  (db) => db.collection('items/'),
  {
    ...STORE_CALLS,
    migrate: ['get commit', (db, own) => db.migrate({ change: (_, key) => (key === own ? 'new' : undefined) })],
  },
  // These have their own recording test below.
  [...KEY_LISTINGS, 'prefix', 'index', 'liveMap'],
);

test.serial('an indexed collection and a live map produce a valid history', async (t) => {
  const db = recordHistory(client);
  const users = db.collection<{ email: string }>('indexed/', undefined, { indexes: { email: { unique: true } } });
  await users.put('1', { email: 'a' });
  await users.update('1', () => ({ email: 'b' }));
  t.is((await users.index('email').get('b'))?.key, '1');
  t.deepEqual([...new Set(db.history.map(({ kind }) => kind))], ['get', 'commit']);
  const recordedCount = db.history.length;
  await using map = await db.collection('indexed/').liveMap();
  t.deepEqual([...map], [['1', { email: 'b' }]]);
  t.true(db.history.length > recordedCount);
  t.is(check(db.history).verdict, 'valid', renderVerdicts(check(db.history)));
});
covers(
  'nearCache',
  (db) => db.nearCache!,
  {
    get: ['get', (cache, key) => Promise.all([cache.get(key), cache.get(key, { maxAgeMs: 0 })])],
    fresh: ['get', (cache, key) => cache.fresh(key)],
  },
  ['held', 'peek', 'remainingTtlMs', 'invalidate', 'stats', 'report', 'watch', 'watchCommit'],
);

test.serial(
  'two recording wrappers of one client produce a valid history when they contend for locks and updates',
  async (t) => {
    const into: HistoryEvent[] = [];
    const work = async (db: Client): Promise<void> => {
      const increment = (): Promise<unknown> => db.update<number>('count', (n = 0) => n + 1, { timeoutMs: 30_000 });
      await Promise.all(Array.from({ length: 20 }, increment));
      const lease = await db.lock('mutex');
      await increment();
      await lease.release();
      await db.getMany(['count', 'mutex']);
    };
    await Promise.all([recordHistory(client, { into }), recordHistory(client, { into })].map(work));
    t.is(check(into).verdict, 'valid', renderVerdicts(check(into)));
    t.is((await client.nearCache!.get('count')).value, 42);
  },
);

test.serial('the checkers reject a history in which a watch delivers versions out of order', async (t) => {
  const db = recordHistory(client);
  await using watch = db.watch({ prefix: 'watched' });
  await watch.begun;
  for (const value of ['a', 'b']) {
    await db.put('watched', value);
    t.true(await waitUntil(async () => (await watch.next()).value?.value === value, 60_000));
  }
  t.is(check(db.history).verdict, 'valid');
  const { time } = db.history.at(-1)!;
  const repeated = db.history.filter(({ kind }) => kind === 'get').slice(0, 2);
  t.is(check([...db.history, ...repeated.map((event) => ({ ...event, time }))]).verdict, 'invalid');
});

test.serial(
  'the checkers accept a "not modified" read, and the expiry of a value whose TTL an update preserved',
  async (t) => {
    const db = recordHistory(client);
    const { version } = await db.put('expiring', 'a');
    t.true((await db.get('expiring', { knownVersion: version })).unchanged);
    await db.put('expiring', 'b', { ttlMs: 1_000 });
    await db.update<string>('expiring', (value) => (value === undefined ? undefined : 'c'));
    t.true(await waitUntil(async () => !(await db.get('expiring')).found, 60_000));
    t.is(check(db.history).verdict, 'valid', renderVerdicts(check(db.history)));
  },
);

test.serial('an update that is repeated with the same idempotency key produces a valid history', async (t) => {
  const db = recordHistory(client);
  const increment = (): Promise<unknown> => db.update<number>('once', (n = 0) => n + 1, { opId: 'once' });
  await Promise.all([increment(), increment()]);
  await increment();
  await db.update('once', () => undefined, { opId: 'no-change' });
  t.is((await db.get('once')).value, 1);
  t.is(check(db.history).verdict, 'valid', renderVerdicts(check(db.history)));
});

test.serial('repeated, refused and resolved transactions are recorded with their outcomes', async (t) => {
  const db = recordHistory(client);
  const open = (opId: string): Promise<unknown> =>
    db.atomic().check('tx/a', 'absent').put('tx/a', 1).put('tx/b', { n: 1 }).commit({ opId });
  const add = (): Promise<unknown> =>
    db.transaction(async (tx) => tx.put('tx/a', ((await tx.get<number>('tx/a')).value ?? 0) + 1), { opId: 'add' });
  const look = (): Promise<unknown> => db.transaction((tx) => tx.get('tx/a'), { opId: 'add' });
  for (const step of [open, look, add, open, add, look]) await step('open');
  await t.throwsAsync(open('again'), { code: 'CONDITION_FAILED' });
  t.like(db.history.at(-1), { type: 'fail', failedKey: 'tx/a' });
  await db.resolveTransaction('again');
  await db.resolveTransaction('open');
  await db.page({ prefix: 'tx/' });
  await db.snapshot(['tx/a', 'tx/b']);
  const result = check(parseHistory(serializeHistory(db.history)), { replicas: 1 });
  t.is(result.verdict, 'valid', renderVerdicts(result));
  for (const applied of [true, false]) {
    t.is(check(db.history.map((one) => (one.applied === undefined ? one : { ...one, applied }))).verdict, 'invalid');
  }
  t.is(check(db.history.with(-1, { ...db.history.at(-1)!, items: [{ key: 'tx/b', value: null }] })).verdict, 'invalid');
});
