import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import type { Client } from '../../../src/client/client.js';
import { fc } from '../../property-testing.js';
import { inputs, LIBRARIES, schemaOf, shapes, type Row } from './generated-schemas.js';
import { checkIndexes, isDuplicate, peopleOf, Person, valuesOf } from './indexed-people.js';
import { simulated } from './simulated-client.js';

const NOT_BUILT = { code: 'INVALID_ARGUMENT', message: /not built.*migrate\(\)/ };
const range = (length: number) => Array.from({ length }, (_, n) => n);
const seed = (db: Client, count: number) =>
  db.putMany(range(count).map((n) => ({ key: `person/${n}`, value: { mail: `${n}`, city: 'x', age: n } })));

function rename(stored: unknown): Person | undefined {
  const { mail, ...rest } = stored as Person & { mail?: string };
  return mail === undefined ? undefined : { ...rest, email: mail };
}

simulated('a migration beside writers loses no edit, keeps expiries and builds the indexes', async (t, db) => {
  await seed(db, 280);
  await db.put('person/expiring', { mail: 'a' }, { ttlMs: 3_600_000 });
  const [people, { expiresAtMs }] = [peopleOf(db), await db.get('person/expiring')];
  await t.throwsAsync(people.index('email').get('a'), NOT_BUILT);
  const migration = people.migrate({ change: rename });
  const state = { isRunning: true };
  void migration.finally(() => (state.isRunning = false));
  const edited = new Set<string>();
  for (let n = 0; state.isRunning; n += 37) {
    const key = `${n % 280}`;
    await people.put(key, { email: `new ${key}`, city: 'y', age: n });
    edited.add(key);
  }
  t.is((await migration).checked, 281);
  t.true(edited.size > 1);
  for (const [key, { email }] of await valuesOf(people))
    t.is(email, edited.has(key) ? `new ${key}` : key.replace('expiring', 'a'));
  t.like(await people.index('email').get('a'), { key: 'expiring', expiresAtMs });
  await checkIndexes(db, people);
});

simulated('an interrupted migration resumes from its cursor, unless the indexes have changed', async (t, db) => {
  await seed(db, 300);
  const plain = db.collection('person/', Person);
  let cursor: string | undefined;
  const onProgress = (progress: { cursor: string | undefined }) => {
    ({ cursor } = progress);
    throw new Error('stop');
  };
  await t.throwsAsync(plain.migrate({ change: rename, onProgress }), { message: 'stop' });
  t.deepEqual(await plain.migrate({ change: rename, cursor }), { checked: 44, changed: 44 });
  t.is(await db.count(), 300);
  const indexed = db.collection('person/', Person, { indexes: { email: { unique: true } } });
  t.deepEqual(await indexed.migrate({ change: rename, cursor }), { checked: 300, changed: 0 });
});

simulated('a duplicate stops the build of a unique index until it is resolved', async (t, db) => {
  await db.putMany(['1', '2'].map((key) => ({ key: `person/${key}`, value: { email: 'a' } })));
  const people = peopleOf(db);
  t.true(isDuplicate(await t.throwsAsync(people.migrate())));
  await t.throwsAsync(people.index('email').page(), NOT_BUILT);
  await people.delete('1');
  await people.migrate();
  await checkIndexes(db, people);
});

simulated('a change that is invalid or would apply twice is refused', async (t, db) => {
  const prices = db.collection('price/', z.number());
  await prices.put('book', 3);
  const twice = await t.throwsAsync(prices.migrate({ change: (euros) => Number(euros) * 100 }));
  t.like(twice, { code: 'INVALID_ARGUMENT', key: 'price/book' });
  t.like(await t.throwsAsync(prices.migrate({ change: () => 'three' as never })), { key: 'price/book' });
  await t.throwsAsync(prices.migrate({ limit: 1 } as never), { code: 'INVALID_ARGUMENT' });
  t.deepEqual(await prices.migrate({ change: Number }), { checked: 1, changed: 0 });
  t.is((await prices.get('book')).value, 3);
});

simulated('a migration keeps undeclared indexes, and drops those that it names', async (t, db) => {
  const people = peopleOf(db);
  await people.put('1', { email: 'a', city: 'x' });
  await db.collection('person/', Person).migrate({ change: () => ({ email: 'b', city: 'y' }) });
  await checkIndexes(db, people);
  const outer = db.collection('pers').migrate({ change: () => ({}) });
  await t.throwsAsync(outer, { message: /"person\/" has indexes of its own/ });
  const fewer = db.collection('person/', Person, { indexes: { email: { unique: true } } });
  await fewer.migrate({ dropIndexes: ['place', 'email'] });
  t.is(await db.count(), 3);
  t.is((await fewer.index('email').get('b'))?.key, '1');
  await t.throwsAsync(people.index('place').page(), NOT_BUILT);
});

simulated(
  'a migration stores the fields that it carries over, also those that the schema does not know',
  async (t, db) => {
    const day = z.string().transform((text) => new Date(text));
    const schema = z.object({ id: z.string().default(randomUUID), day, tags: z.array(z.object({ name: z.string() })) });
    const old = { day: '2027-01-01', tag: { name: 'a', color: 'red' }, newer: 1 };
    await db.put('post/1', old);
    const change = (stored: unknown) => {
      const { tag, ...rest } = stored as Partial<typeof old> & { day: string };
      return tag && { ...rest, tags: [tag] };
    };
    await db.collection('post/', schema).migrate({ change });
    const { id, ...stored } = (await db.get<{ id: string }>('post/1')).value!;
    t.deepEqual([typeof id, stored], ['string', { day: old.day, tags: [old.tag], newer: 1 }]);
  },
);

simulated(
  'for generated schemas, a migration stores defaults, loses no field and ends after one run',
  async (t, db) => {
    const cases = shapes().chain((shape) => fc.tuple(fc.constantFrom(...LIBRARIES), fc.constant(shape), inputs(shape)));
    const property = fc.property(cases, async ([library, shape, input]) => {
      const [older, newer] = [false, true].map((isNewer) => db.collection('row/', schemaOf(library, shape, isNewer)));
      await db.put('row/k', input);
      const migrate = () => older!.migrate({ change: (stored) => stored as Row });
      await migrate();
      const [first, second] = [await newer!.get('k'), await newer!.get('k')];
      assert.deepEqual([first.value, first.value!['extra']], [second.value, input['extra']]);
      assert.equal((await migrate()).changed, 0);
    });
    await t.notThrowsAsync(fc.assert(property, { numRuns: 40 }));
  },
);
