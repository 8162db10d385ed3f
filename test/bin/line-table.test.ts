import test from 'ava';
import { LineTable } from '../../src/bin/commands/bulk/line-table.js';
import { formatLine } from '../../src/bin/ndjson.js';
import { compareKeys } from '../../src/core/scan/key-range.js';
import { fc } from '../property-testing.js';

const keys = fc.string({ unit: fc.constantFrom('a', '\n', '\0', '"', '\uffff', '😀'), minLength: 1, maxLength: 2 });
const changes = fc.array(fc.tuple(keys, fc.option(fc.constantFrom('new', 'two\nlines', '\u2028'))));

test('after any changes, the table has the last line of each key, in key order', async (t) => {
  const property = fc.property(fc.uniqueArray(keys), fc.integer({ min: 1, max: 5 }), changes, (copied, size, later) => {
    using table = new LineTable();
    const expected = new Map(copied.map((key) => [key, formatLine({ key, value: 'old' })]));
    for (const left = copied.toSorted(compareKeys); left.length > 0;) {
      const some = left.splice(0, size);
      table.append({ key: some.at(-1)!, text: some.map((key) => expected.get(key)).join('') });
    }
    for (const [key, value] of later) {
      const line = value === null ? undefined : formatLine({ key, value });
      table.set(key, line);
      expected.set(key, line ?? '');
    }
    const lines = [...expected.keys()].sort(compareKeys).map((key) => expected.get(key));
    t.is(Array.from(table.chunks(), ({ text }) => text).join(''), lines.join(''));
  });
  await fc.assert(property, { numRuns: 200 });
});
