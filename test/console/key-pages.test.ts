import test from 'ava';
import { listKeys, type KeyPages } from '../../src/console/keys/key-pages.js';
import { compareKeys, isInRange } from '../../src/core/scan/key-range.js';
import { fc } from '../property-testing.js';

/** Like a cluster, the store may end a page early, and refuses a cursor of another range. */
function storeOf(keys: readonly string[], itemsMax: number): KeyPages {
  return {
    page: async ({ prefix, from = '', to = '', cursor, limit }) => {
      const range = JSON.stringify([prefix, from, to]);
      if (cursor?.endsWith(range) === false) throw new Error(`${cursor} is not a cursor of ${range}`);
      const start = Number.parseInt(cursor ?? '0', 10);
      const end = start + Math.min(limit, itemsMax);
      const inRange = keys.filter((key) => key.startsWith(prefix) && isInRange(key, { from, to }));
      return {
        items: inRange.slice(start, end).map((key) => ({ key, value: 1 })),
        nextCursor: end < inRange.length ? `${end}:${range}` : undefined,
      };
    },
  };
}

async function allPages(store: KeyPages, prefix: string): Promise<string[][]> {
  const pages: string[][] = [];
  let cursor: string | undefined;
  do {
    const { items, nextCursor } = await listKeys(store, prefix, cursor);
    pages.push(items.map(({ key }) => key));
    cursor = nextCursor;
  } while (cursor !== undefined);
  return pages;
}

test("the first page has the user's keys, however many demo keys lie between them", async (t) => {
  const demoKeys = Array.from({ length: 5_000 }, (_, index) => `console/spike/${index}`);
  t.deepEqual(await allPages(storeOf(['apple', ...demoKeys, 'greeting'], Infinity), ''), [['apple', 'greeting']]);
});

test('pages list each key of a prefix once and in order, and demo keys only if the prefix selects them', async (t) => {
  const stem = fc.constantFrom('', 'a', 'c', 'console', 'console.', 'console/', 'console/1', 'console0', 'user/');
  const key = fc.tuple(stem, fc.stringMatching(/^\d{0,2}$/)).map((parts) => parts.join('') || 'a');
  const keys = fc.uniqueArray(key, { maxLength: 150, size: 'max' }).map((all) => all.toSorted(compareKeys));
  await fc.assert(
    fc.property(keys, stem, fc.constantFrom(3, Infinity), async (stored, prefix, itemsMax) => {
      const pages = await allPages(storeOf(stored, itemsMax), prefix);
      t.deepEqual(
        pages.flat(),
        stored.filter((one) => one.startsWith(prefix) && one.startsWith('console/') === prefix.startsWith('console/')),
      );
      t.true(pages.every(({ length }) => length <= 20));
    }),
  );
});
