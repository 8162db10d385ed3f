/** Collections: typed values under a prefix, checked by a schema. */
import type { ExecutionContext } from 'ava';
import { z } from 'zod';
import { FulcrumError, type Client, type Collection } from '../../../src/index.js';
import type { Cases, Connect } from './cases.js';

const User = z.object({
  name: z.string(),
  born: z.iso.date().transform((text) => new Date(text)),
  tags: z.string().array().default([]),
});
type Given = z.input<typeof User>;
type Made = z.output<typeof User>;

const ada: Given = { name: 'Ada', born: '1815-12-10' };
const adaMade: Made = { name: 'Ada', born: new Date('1815-12-10'), tags: [] };

const QUORUM = { level: 'QUORUM' } as const;

async function usersOf(
  t: ExecutionContext,
  connect: Connect,
  prefix: string,
): Promise<{ db: Client; users: Collection<Given, Made> }> {
  const db = await connect(t, QUORUM);
  return { db, users: db.collection(prefix, User) };
}

export const collectionCalls: Cases = {
  'a collection offers the client methods with relative keys and schema-parsed values': async (t, connect) => {
    const { db, users } = await usersOf(t, connect, 'calls/');
    const created = await users.create('ada', ada, { level: 'ALL' });
    t.like(created, { key: 'ada', existed: false, receipt: { level: 'ALL', guarantee: 'linearizable' } });
    t.like(await users.get('ada'), { key: 'ada', found: true, value: adaMade, version: created.version });
    t.like(await users.get('ada', { knownVersion: created.version }), { unchanged: true, value: undefined });
    t.like(await users.get('eve'), { key: 'eve', found: false, value: undefined });
    t.true((await db.get('calls/ada')).found);

    const renamed = await users.update('ada', (user) => ({ ...ada, name: `${user?.name} L.` }));
    t.like(renamed, { key: 'ada', changed: true, value: { ...adaMade, name: 'Ada L.' } });
    t.like(await users.update('ada', () => undefined), { changed: false, value: { ...adaMade, name: 'Ada L.' } });
    const { version } = await users.compareAndSet('ada', ada, { expect: renamed.version! });
    const late = users.compareAndSet('ada', ada, { expect: renamed.version! });
    t.is((await t.throwsAsync(late, { instanceOf: FulcrumError })).code, 'CONDITION_FAILED');
    t.like(await users.delete('ada', { expect: version }), { key: 'ada', existed: true });
    t.false((await users.get('ada')).found);
  },

  'a value that fails the schema is rejected, and the rest of its batch is written': async (t, connect) => {
    const { users } = await usersOf(t, connect, 'refused/');
    const wrong = { name: 'Eve' } as Given;
    for (const call of [users.put('eve', wrong), users.create('eve', wrong), users.update('eve', () => wrong)]) {
      t.like(await t.throwsAsync(call, { instanceOf: FulcrumError }), { code: 'INVALID_ARGUMENT', definite: true });
    }
    const rows = [
      { key: 'eve', value: wrong },
      { key: 'ada', value: ada },
      { key: '', value: ada },
    ];
    const { entries = [], definite } = await t.throwsAsync(users.putMany(rows), { instanceOf: FulcrumError });
    t.false(definite);
    t.like(await users.putMany(rows, { allSettled: true }), [{ ok: false }, { ok: true }, { ok: false }]);
    t.like(await t.throwsAsync(users.deleteMany(['eve', ''])), { entries: [{ key: 'eve' }, { ok: false }] });
    t.deepEqual(
      entries.map(({ key, ok, error }) => [key, ok, error?.code]),
      [
        ['eve', false, 'INVALID_ARGUMENT'],
        ['ada', true, undefined],
        ['', false, 'INVALID_ARGUMENT'],
      ],
    );
    const read = await users.getMany(['eve', 'ada']);
    t.deepEqual(
      read.map(({ key, result }) => [key, result.key, result.value]),
      [
        ['eve', 'eve', undefined],
        ['ada', 'ada', adaMade],
      ],
    );
  },

  'the error for a stored value that fails the schema includes the version needed to fix it': async (t, connect) => {
    const { db, users } = await usersOf(t, connect, 'mended/');
    await users.put('ada', ada);
    await db.put('mended/old', { name: 'Old' });
    const error = await t.throwsAsync(users.get('old'), { instanceOf: FulcrumError });
    t.regex(error.message, /"mended\/old" does not fit the schema: born: /);
    t.deepEqual(error.issues?.[0]?.path, ['born']);
    await t.throwsAsync(users.getMany(['ada', 'old']), { message: /getMany failed for 1 of 2 entries/ });
    const [good, bad] = await users.getMany(['ada', 'old'], { allSettled: true });
    t.deepEqual([good?.ok, bad?.error?.currentVersion], [true, error.currentVersion]);
    await t.throwsAsync(users.page(), { message: error.message });
    await t.throwsAsync(collected(users), { message: error.message });

    await users.compareAndSet('old', { ...ada, name: 'Old' }, { expect: error.currentVersion! });
    t.deepEqual(await collected(users), ['ada', 'old']);
  },

  'scans and pages stay within the collection, whatever range they are given': async (t, connect) => {
    const db = await connect(t, QUORUM);
    await db.putMany(
      ['range', 'range/', 'range/a', 'range/b1', 'range/b2', 'range/c', 'range0'].map((key) => ({ key, value: key })),
    );
    const texts = db.collection<string>('range/');
    const keys = async (options?: Parameters<typeof texts.scan>[0]): Promise<string[]> => collected(texts, options);
    t.deepEqual(await keys(), ['a', 'b1', 'b2', 'c']);
    t.deepEqual(await keys({ prefix: 'b' }), ['b1', 'b2']);
    t.deepEqual(await keys({ from: 'b2' }), ['b2', 'c']);
    t.deepEqual(await keys({ from: '', to: 'b2', reverse: true }), ['b1', 'a']);

    const first = await texts.page({ limit: 3 });
    t.deepEqual(
      first.items.map(({ key, value }) => [key, value]),
      [
        ['a', 'range/a'],
        ['b1', 'range/b1'],
        ['b2', 'range/b2'],
      ],
    );
    const second = await texts.page({ cursor: first.pagination.nextCursor });
    t.deepEqual([second.items.map(({ key }) => key), second.pagination.hasMore], [['c'], false]);
  },

  'a collection rejects invalid options and keys with the same errors as the client': async (t, connect) => {
    const db = await connect(t, QUORUM);
    const texts = db.collection<string>('odd/');
    const calls: [Promise<unknown>, RegExp][] = [
      [texts.get(''), /key/],
      [texts.get(7 as never), /key/],
      [texts.put('a', 'b', { ttl: 1 } as never), /did you mean ttlMs/],
      [texts.update('a', 'b' as never), /update takes a function/],
      [texts.getMany('a' as never), /getMany takes an array/],
      [texts.putMany('a' as never), /putMany takes an array/],
      [texts.page({ prefix: 7 as never }), /prefix must be a string/],
    ];
    for (const [call, message] of calls) await t.throwsAsync(call, { instanceOf: FulcrumError, message });
    t.throws(() => texts.scan({ size: 1 } as never), { message: /scan has no option/ });
  },

  '`await using` closes the client at the end of the block': async (t, connect) => {
    let kept: Client;
    {
      await using db = await connect(t);
      kept = db;
      await db.put('block', 1);
    }
    t.is((await t.throwsAsync(kept.get('block'), { instanceOf: FulcrumError })).code, 'UNAVAILABLE');
  },
};

async function collected<In, Out>(
  collection: Collection<In, Out>,
  options?: Parameters<typeof collection.scan>[0],
): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of collection.scan(options)) keys.push(key);
  return keys;
}
