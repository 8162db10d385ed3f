import test from 'ava';
import { endOfPrefix, isInRange } from '../../src/core/scan/key-range.js';
import { RangeIndex } from '../../src/core/watch/range-index.js';
import { fc } from '../property-testing.js';

test('the range index finds the same ranges as a linear search, while ranges are added and removed', async (t) => {
  const text = fc.string({ unit: fc.constantFrom('\u0000', 'a', 'b', '\uffff', '😀'), maxLength: 2 });
  const step = fc.record({ from: text, to: text, removes: fc.option(fc.nat(20), { freq: 2 }), key: text });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
      const index = new RangeIndex<number>();
      const ranges: { from: string; to: string; id: number; remove: () => void }[] = [];
      for (const [id, { from, to, removes, key }] of steps.entries()) {
        ranges.push({ from, to, id, remove: index.add({ from, to }, id) });
        if (removes !== null) ranges.splice(removes, 1)[0]?.remove();
        const expected = ranges.filter((range) => isInRange(key, range)).map((range) => range.id);
        t.is(
          index
            .valuesAt(key)
            .sort((a, b) => a - b)
            .join(),
          expected.join(),
        );
      }
    }),
  );
});

test('a search among 5,000 prefixes compares the key with a few of them, even beside a range of all keys', (t) => {
  const index = new RangeIndex<string>();
  const prefixes = Array.from({ length: 5_000 }, (_, at) => `${10_000 + at}/`);
  for (const from of ['', ...prefixes]) index.add({ from, to: endOfPrefix(from) }, from);
  for (const prefix of prefixes.filter((_, at) => at % 250 === 0)) {
    let comparisons = 0;
    const key = {
      length: prefix.length,
      charCodeAt: (at: number): number => {
        if (at === 0) comparisons += 1;
        return prefix.charCodeAt(at);
      },
    };
    t.deepEqual(index.valuesAt(key as string), ['', prefix]);
    t.true(comparisons < 150, `${comparisons} comparisons`);
  }
});
