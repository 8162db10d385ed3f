import test from 'ava';
import { z } from 'zod';
import { encodePart } from '../../../src/client/collections/indexes/index-keys.js';
import { compareKeys } from '../../../src/core/scan/key-range.js';
import { fc } from '../../property-testing.js';
import { checkIndexes, peopleOf, Person } from './indexed-people.js';
import { elapse, simulated } from './simulated-client.js';

const INVALID = { code: 'INVALID_ARGUMENT' };
const keysOf = ({ items }: { items: readonly { key: string }[] }) => items.map(({ key }) => key);

test('parts sort like their values, whatever follows them', async (t) => {
  const text = fc.string({ unit: fc.constantFrom('\0', '\x01', '\x02', 'a', '\uffff', '😀'), maxLength: 3 });
  const compare = (a: unknown, b: unknown) =>
    typeof a === 'string' ? compareKeys(a, b as string) : Number(a! > b!) - Number(a! < b!);
  const kinds = [
    text,
    fc.double({ noNaN: true }),
    fc.date({ noInvalidDate: true }),
    fc.boolean(),
    fc.bigInt(-(2n ** 127n), 2n ** 127n - 1n),
  ];
  for (const kind of kinds as fc.Arbitrary<unknown>[]) {
    const property = fc.property(kind, kind, text, text, (a, b, restA, restB) => {
      if (compare(a, b) === 0) return encodePart(a) === encodePart(b);
      return Math.sign(compareKeys(encodePart(a)! + restA, encodePart(b)! + restB)) === Math.sign(compare(a, b));
    });
    await t.notThrowsAsync(fc.assert(property, { numRuns: 500 }));
  }
  t.is(encodePart(-0), encodePart(0));
});

simulated('the stored format of an index does not change', async (t, db) => {
  await peopleOf(db).put('1', { email: 'a', city: 'x', age: 1 });
  const [value, catalog, ...entries] = await Array.fromAsync(db.scan(), (item) => [item.key, item.value]);
  t.is(value![0], 'person/1');
  t.like(catalog, ['person/\u{10FFFF}index/', [{ name: 'email', fields: ['email'], unique: true, isBuilt: true }]]);
  t.deepEqual(entries, [
    ['person/\u{10FFFF}index/["city","age"]sx\0nbff00000000000001', '1'],
    ['person/\u{10FFFF}index/unique["email"]sa\0', '1'],
  ]);
});

simulated('a duplicate names the index and both keys, but not the field', async (t, db) => {
  const people = peopleOf(db);
  await people.put('1', { email: 'ada@example.com' });
  const error = await t.throwsAsync(people.put('2', { email: 'ada@example.com' }));
  t.like(error, { code: 'CONDITION_FAILED', index: 'email', key: 'person/2', definite: true, retryable: false });
  t.regex(error.message, /"email" refuses "person\/2", because "person\/1"/);
  t.notRegex(error.message, /ada/);
});

simulated('an index is paged by bounds, cursors and direction', async (t, db) => {
  const people = peopleOf(db);
  await people.putMany([10, 9, -1, 100, undefined].map((age) => ({ key: `${age}`, value: { city: 'x', age } })));
  await people.put('other', { city: 'xy', age: 9 });
  const place = people.index('place');
  t.deepEqual(keysOf(await place.page({ equals: 'x', from: 0, to: 100 })), ['9', '10']);
  t.deepEqual(keysOf(await place.page({ equals: 'x', to: 10 })), ['-1', '9']);
  t.deepEqual(keysOf(await place.page({ equals: ['x', 9] })), ['9']);
  t.deepEqual(keysOf(await place.page({ from: 'xa' })), ['other']);
  const query = { equals: 'x', reverse: true, limit: 3 };
  const first = await place.page(query);
  const { nextCursor: cursor } = first.pagination;
  t.deepEqual(
    [keysOf(first), keysOf(await place.page({ ...query, cursor }))],
    [
      ['100', '10', '9'],
      ['-1', 'undefined'],
    ],
  );
  t.is((await Array.fromAsync(place.scan({ limit: 2 }))).length, 2);
  await t.throwsAsync(place.page({ ...query, equals: 'xy', cursor }), INVALID);
  for (const bad of [
    { equals: undefined },
    { equals: null },
    { equals: [] },
    { equals: ['x', 1, 2] },
    { from: 'a', to: 1 },
    { prefix: 'x' },
  ])
    await t.throwsAsync(place.page(bad as never), INVALID, JSON.stringify(bad));
  await t.throwsAsync(place.get('x'), { message: /needs a unique index/ });
});

simulated('an entry lives as long as its value, and an expired value blocks nothing', async (t, db, cluster) => {
  const people = peopleOf(db);
  await people.put('short', { email: 'a' }, { ttlMs: 1_000 });
  await people.put('kept', { email: 'b' }, { ttlMs: 70_000 });
  await people.put('endless', { email: 'c' }, { ttlMs: 1_000 });
  await people.update('kept', () => ({ email: 'ab' }));
  await people.expire('endless', Infinity);
  await people.put('shortened', { email: '' });
  await people.expire('shortened', 1_000);
  await elapse(cluster, 1_500);
  t.is(await people.index('email').get('a'), undefined);
  await people.put('next', { email: 'a' });
  await elapse(cluster, 65_000);
  t.is((await people.index('email').get('ab'))?.key, 'kept');
  await elapse(cluster, 65_000);
  t.deepEqual(await Array.fromAsync(people.scanKeys()), ['endless', 'next']);
  await checkIndexes(db, people);
});

simulated('writes keep their conditions, versions and opIds', async (t, db) => {
  const people = peopleOf(db);
  const { version, existed } = await people.create('1', { email: 'a' }, { opId: 'first' });
  t.false(existed);
  t.like(await people.create('1', { email: 'a' }, { opId: 'first' }), {
    version,
    existed,
    receipt: { replayed: true },
  });
  await t.throwsAsync(people.create('1', { email: 'b' }, { opId: 'first' }), { code: 'OP_MISMATCH' });
  t.like(await t.throwsAsync(people.create('1', {})), { code: 'CONDITION_FAILED', currentVersion: version });
  const next = await people.compareAndSet('1', { email: 'b' }, { expect: version });
  await t.throwsAsync(people.delete('1', { expect: version }), { code: 'CONDITION_FAILED' });
  const replayed = await people.create('1', { email: 'a' }, { opId: 'first' });
  t.not(replayed.version, next.version, 'a caller must not get the version of a value that it has not seen');
  const older = () => people.update('1', (old) => ({ ...old, age: (old!.age ?? 0) + 1 }), { opId: 'birthday' });
  t.like([await older(), await older()], [{ changed: true, value: { age: 1 } }, { receipt: { replayed: true } }]);
  t.like(await people.update('1', () => undefined), { changed: false, value: { email: 'b', age: 1 } });
  const rows = ['2', '3'].map((key) => ({ key, value: { city: 'x' }, opId: 'rows' }));
  await people.putMany(rows);
  await people.delete('2');
  await people.putMany(rows.toReversed());
  t.deepEqual(await Array.fromAsync(people.scanKeys()), ['1', '3']);
  await checkIndexes(db, people);
});

simulated('a writer keeps the indexes that only a newer version declares', async (t, db) => {
  await peopleOf(db).put('1', { email: 'a', city: 'x' });
  const older = db.collection('person/', z.object({ email: z.string() }), { indexes: { email: { unique: true } } });
  await older.update('1', () => ({ email: 'b' }));
  t.deepEqual(keysOf(await peopleOf(db).index('place').page({ equals: 'x' })), ['1']);
  await older.delete('1');
  await checkIndexes(db, peopleOf(db));
});

simulated('an index holds what readers see, and a look-up skips a value that was changed beside it', async (t, db) => {
  const Day = z.object({ day: z.string().transform((text) => new Date(text)) });
  const days = db.collection('day/', Day, { indexes: { day: { unique: true } } });
  await days.put('1', { day: '2027-01-01' });
  await t.throwsAsync(days.put('2', { day: '2027-01-01T00:00:00Z' }), { code: 'CONDITION_FAILED' });
  await db.put('day/1', { day: '2027-02-02' });
  t.is(await days.index('day').get(new Date('2027-01-01')), undefined);
  t.deepEqual(keysOf(await days.index('day').page()), []);
  await days.migrate();
  t.is((await days.index('day').get(new Date('2027-02-02')))?.key, '1');
  t.is(await db.count(), 3);
});

simulated('collections omit the keys of indexes, also those of an inner collection', async (t, db) => {
  for (const tenant of ['a', 'b'])
    await peopleOf(db, `person/${tenant}/`).putMany(
      ['1', '2'].map((key) => ({ key, value: { email: key, city: 'x' } })),
    );
  const [all, keys] = [db.collection('person/', Person), ['a/1', 'a/2', 'b/1', 'b/2']];
  t.deepEqual(keysOf(await all.page({ limit: 3 })), keys.slice(0, 3));
  t.deepEqual(keysOf(await all.page({ offset: 3 })), keys.slice(3));
  t.deepEqual(await Array.fromAsync(all.scanKeys({ reverse: true, limit: 4 })), keys.toReversed());
  t.is(await all.count(), 4);
  const [watch, seen] = [all.watch({ snapshot: true }), [] as string[]];
  void watch.caughtUp.then(() => watch.return());
  for await (const { key } of watch) seen.push(key);
  t.deepEqual(seen.sort(), keys);
});

simulated('what an index cannot keep is refused, and nothing is written', async (t, db) => {
  const loose = db.collection('loose/', undefined, { indexes: { tag: {} } });
  for (const tag of [['a'], {}, NaN, 'x'.repeat(1_100)])
    t.like(await t.throwsAsync(loose.put('1', { tag })), { ...INVALID, index: 'tag', key: 'loose/1' });
  await t.throwsAsync(loose.put('\u{10FFFF}index/', []), { message: /reserved for indexes/ });
  t.throws(() => db.atomic().collection(loose).put('1', {}), { message: /use transaction/ });
  t.throws(() => db.atomic().collection(loose).delete('1'), INVALID);
  t.throws(() => loose.index('other' as 'tag'), { message: /no index "other"/ });
  for (const indexes of [
    ['tag'],
    { tag: true },
    { tag: { uniq: true } },
    { tag: { unique: 'no' } },
    { tag: { fields: [] } },
  ])
    t.throws(() => db.collection('loose/', undefined, { indexes: indexes as never }), INVALID);
  // @ts-expect-error -- an index that is not named after a field needs `fields`
  db.collection('person/', Person, { indexes: { emial: { unique: true } } });
  t.is(await db.count(), 0);
});

simulated('close waits for the writes of an indexed collection', async (t, db) => {
  const people = peopleOf(db);
  const rows = Array.from({ length: 300 }, (_, n) => ({ key: `${n}`, value: { email: `${n}` } }));
  const calls = [people.putMany(rows), people.update('u', () => ({})), people.migrate()];
  await db.close();
  await t.notThrowsAsync(Promise.all(calls));
});
