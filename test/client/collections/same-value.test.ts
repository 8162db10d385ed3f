import test from 'ava';
import { isSameValue } from '../../../src/client/collections/same-value.js';
import { fc } from '../../property-testing.js';

const anything = fc.anything({ withDate: true, withMap: true, withSet: true, withBigInt: true, maxDepth: 3 });

test('isSameValue is true for a value and its copy', async (t) => {
  await fc.assert(fc.property(anything, (value) => isSameValue(value, structuredClone(value))));
  t.pass();
});

test('isSameValue is false for values that differ anywhere', (t) => {
  const base = { list: [1, { at: new Date(0) }], map: new Map([['a', new Set([1])]]), none: undefined };
  const others = [
    { ...base, list: [1, { at: new Date(1) }] },
    { ...base, list: { 0: 1, 1: { at: new Date(0) } } },
    { ...base, map: new Map([['a', new Set([2])]]) },
    { list: base.list, map: base.map },
    { list: base.list, map: base.map, other: undefined },
    null,
    'text',
  ];
  for (const other of others) t.false(isSameValue(base, other));
  t.false(isSameValue(new URL('http://a'), new URL('http://b')));
});
