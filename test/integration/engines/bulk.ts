/** Conformance cases for key listings, counts and bulk deletes. All keys are under `bulk/`. */
import type { Client } from '../../../src/index.js';
import { putAll } from '../calls/client-helpers.js';
import type { Cases } from './cases.js';
import { until } from '../../until.js';

const OPTIONS = { level: 'QUORUM', timeoutMs: 30_000, attemptTimeoutMs: 10_000 } as const;

async function fill(db: Client, prefix: string, count: number): Promise<string[]> {
  const keys = Array.from({ length: count }, (_, index) => prefix + String(index).padStart(3, '0'));
  await putAll(
    db,
    keys.map((key) => ({ key, value: key })),
    'QUORUM',
  );
  return keys;
}

async function all(scan: AsyncIterable<string>): Promise<string[]> {
  const keys: string[] = [];
  for await (const key of scan) keys.push(key);
  return keys;
}

export const bulkCalls: Cases = {
  'deleteMany reports each key, and an invalid key fails only its entry': async (t, connect) => {
    const db = await connect(t, OPTIONS);
    const [first, kept, last] = await fill(db, 'bulk/many/', 3);
    const entries = await db.deleteMany([last!, '', 'bulk/many/none', first!], { allSettled: true });
    t.like(entries, [
      { key: last, ok: true },
      { error: { code: 'INVALID_ARGUMENT' } },
      { ok: true },
      { key: first, ok: true },
    ]);
    t.deepEqual(await all(db.scanKeys({ prefix: 'bulk/many/' })), [kept]);
  },

  'key listings and counts omit deleted and expired keys, and share cursors with pages': async (t, connect) => {
    const db = await connect(t, OPTIONS);
    const prefix = 'bulk/list/';
    await db.put(`${prefix}expired`, 1, { ttlMs: 1 });
    const written = await fill(db, prefix, 120);
    await db.deleteMany(written.filter((_, index) => index % 3 === 0));
    const keys = written.filter((_, index) => index % 3 !== 0);
    await until(async () => (await db.count({ prefix })) === 80);
    t.deepEqual(await all(db.scanKeys({ prefix })), keys);
    t.deepEqual(await all(db.scanKeys({ prefix, reverse: true, limit: 3 })), keys.slice(-3).reverse());
    t.is(await db.count({ from: keys[5], to: keys[15] }), 10);
    const first = await db.page({ prefix, limit: 4, cursor: null });
    const second = await db.pageKeys({ prefix, limit: 4, cursor: first.pagination.nextCursor });
    t.deepEqual(second.keys, keys.slice(4, 8));
    t.is((await db.page({ prefix, cursor: second.pagination.nextCursor })).items[0]?.key, keys[8]);
    t.deepEqual((await db.pageKeys({ prefix, offset: 78, cursor: null })).keys, keys.slice(78));
  },

  'deletePrefix deletes exactly the keys with the prefix, and reports progress': async (t, connect) => {
    const db = await connect(t, OPTIONS);
    await fill(db, 'bulk/drop/', 300);
    const neighbors = ['bulk/drop', 'bulk/drop.', 'bulk/drop0'];
    for (const key of [...neighbors, 'bulk/drop/', 'bulk/drop/\u{10ffff}']) await db.put(key, 1);
    const progress: number[] = [];
    t.deepEqual(await db.deletePrefix('bulk/drop/', { onProgress: ({ deleted }) => progress.push(deleted) }), {
      deleted: 302,
    });
    t.true(progress.length > 1);
    t.is(progress.at(-1), 302);
    t.deepEqual(await all(db.scanKeys({ prefix: 'bulk/drop' })), neighbors);
    t.deepEqual(await db.deletePrefix('bulk/drop/'), { deleted: 0 });
  },

  'deletePrefix, FLUSHDB and import leave a held lock alone, at every level': async (t, connect) => {
    const db = await connect(t, OPTIONS);
    await using lease = await db.lock('bulk/jobs/nightly', { ttlMs: 600_000 });
    for (const level of ['ONE', 'QUORUM'] as const) {
      for (const value of [1, 2]) t.true(await db.putUnlessLock('bulk/jobs/done', value, { level }));
      t.is((await db.get('bulk/jobs/done', { level: 'ALL' })).value, 2);
      t.false(await db.putUnlessLock(lease.key, { holder: null, token: 1, ttlMs: 1_000 }, { level }));
      await t.throwsAsync(db.putUnlessLock(lease.key, 'data', { level }), { message: /is a lock that is in use/ });
      await db.deleteUnlessLock(lease.key, { level });
      t.deepEqual(await db.deletePrefix('bulk/jobs/', { level }), { deleted: 1, locks: [lease.key] });
    }
    t.like((await db.get(lease.key)).value, { token: lease.token });
  },

  'a collection lists, counts and deletes only its own keys, without the prefix': async (t, connect) => {
    const db = await connect(t, OPTIONS);
    const items = db.collection('bulk/items/');
    await fill(db, items.prefix, 12);
    const outside = ['bulk/items/', 'bulk/items0'];
    for (const key of outside) await db.put(key, 1);
    t.is(await items.count(), 12);
    t.deepEqual(await all(items.scanKeys({ prefix: '01' })), ['010', '011']);
    t.like(await items.deleteMany(['000', ''], { allSettled: true }), [
      { key: '000', result: { key: '000' } },
      { ok: false },
    ]);
    t.deepEqual((await items.pageKeys({ to: '003', cursor: null })).keys, ['001', '002']);
    t.deepEqual(await items.deletePrefix('01'), { deleted: 2 });
    await t.throwsAsync(items.deletePrefix(''), { message: /all: true/ });
    t.deepEqual(await items.deletePrefix('', { all: true }), { deleted: 9 });
    t.deepEqual(await all(db.scanKeys({ prefix: 'bulk/items' })), outside);
  },

  'a duplicate create says that the key exists, and names it': async (t, connect) => {
    const db = await connect(t, OPTIONS);
    const key = 'bulk/taken';
    const { version } = await db.create(key, 1);
    const exists = { code: 'CONDITION_FAILED', message: /^the key "bulk\/taken" already exists/ };
    for (const opId of [undefined, key, key])
      t.like(await t.throwsAsync(db.create(key, 2, { opId }), exists), { key, currentVersion: version });
    await db.compareAndSet(key, 2, { expect: version });
    await t.throwsAsync(db.compareAndSet(key, 3, { expect: version }), {
      code: 'CONDITION_FAILED',
      message: /^(?!.*already exists)/,
    });
  },
};
