import test from 'ava';
import { IdTable } from '../../../src/client/nodes/id-table.js';
import { fc } from '../../property-testing.js';

test('an added entry is found until it is deleted', (t) => {
  const table = new IdTable<string>();
  table.add(7, 'seven');
  t.is(table.get(7), 'seven');
  t.is(table.size, 1);
  table.delete(7);
  t.is(table.get(7), undefined);
  t.is(table.size, 0);
});

test('IDs that map to the same slot are not confused', (t) => {
  const table = new IdTable<string>();
  table.add(1, 'one');
  t.is(table.get(257), undefined);
  table.delete(257);
  t.is(table.get(1), 'one');
  table.add(257, 'later');
  t.is(table.get(1), 'one');
  t.is(table.get(257), 'later');
});

test('entries() is sorted by ID, and clear() removes all entries', (t) => {
  const table = new IdTable<string>();
  for (const id of [300, 2, 44]) table.add(id, String(id));
  t.deepEqual(table.entries(), [
    [2, '2'],
    [44, '44'],
    [300, '300'],
  ]);
  table.clear();
  t.is(table.size, 0);
  t.deepEqual(table.entries(), []);
});

/** The lifetimes of sequential IDs, which are therefore deleted in arbitrary order. */
const lives = fc.array(fc.nat({ max: 2_000 }), { minLength: 1, maxLength: 3_000 });

test('IdTable behaves like a Map, including with long-lived entries', async (t) => {
  await fc.assert(
    fc.property(lives, (livesOf) => {
      const table = new IdTable<number>();
      const map = new Map<number, number>();
      const ends = new Map<number, number[]>();
      for (const [id, life] of livesOf.entries()) {
        table.add(id, life);
        map.set(id, life);
        ends.set(id + life, [...(ends.get(id + life) ?? []), id]);
        for (const ended of ends.get(id) ?? []) {
          table.delete(ended);
          map.delete(ended);
        }
      }
      t.is(table.size, map.size);
      t.deepEqual(table.entries(), [...map.entries()]);
    }),
    { numRuns: 50 },
  );
});
