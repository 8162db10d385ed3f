import test from 'ava';
import {
  boundProblem,
  endOfPrefix,
  keyAfter,
  intersectRanges,
  publicRange,
  rangeAfterKey,
  compareKeys,
} from '../../../src/core/scan/key-range.js';
import { fc } from '../../property-testing.js';
import { isInRange } from './in-range.js';

const odd = ['\u0000', '\u007f', '\u0080', '\u07ff', '\ud7ff', '\ue000', '\uffff', '\u{10000}', '\u{10ffff}', 'a'];
const texts = fc
  .array(fc.oneof(fc.constantFrom(...odd), fc.string({ unit: 'binary', maxLength: 2 })), { maxLength: 4 })
  .map((parts) => parts.join(''))
  .filter((text) => text.isWellFormed());
const inBytes = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));

test('keys are compared in UTF-8 byte order', async (t) => {
  await fc.assert(
    fc.property(texts, texts, (a, b) => Math.sign(compareKeys(a, b)) === inBytes(a, b)),
    { numRuns: 5_000 },
  );
  t.true(compareKeys('\uffff', '\u{10000}') < 0, 'UTF-16 order is the reverse');
});

test('endOfPrefix is the tightest upper bound of the keys with that prefix', async (t) => {
  await fc.assert(
    fc.property(texts, texts, (prefix, key) => {
      const range = { from: prefix, to: endOfPrefix(prefix), reverse: false };
      return isInRange(key, range) === key.startsWith(prefix) && isInRange(prefix + key, range);
    }),
    { numRuns: 5_000 },
  );
  t.is(endOfPrefix('a\u{10ffff}'), 'b');
  t.is(endOfPrefix('\ud7ff'), '\ue000');
  t.is(endOfPrefix('\u{10ffff}'), '');
  t.is(endOfPrefix(''), '');
});

test('keyAfter returns the immediate successor', async (t) => {
  await t.notThrowsAsync(
    fc.assert(
      fc.property(texts, texts, (key, other) => {
        const after = keyAfter(key);
        return inBytes(key, after) < 0 && !(inBytes(key, other) < 0 && inBytes(other, after) < 0);
      }),
    ),
  );
});

test('restAfter keeps exactly the following keys, in both directions', async (t) => {
  await t.notThrowsAsync(
    fc.assert(
      fc.property(texts, texts, fc.boolean(), (through, key, reverse) => {
        const follows = reverse ? inBytes(key, through) < 0 : inBytes(key, through) > 0;
        const rest = rangeAfterKey({ from: '', to: '', reverse }, through);
        // '' is not a valid key; as a bound it means unbounded.
        return through === '' || key === '' || isInRange(key, rest) === follows;
      }),
    ),
  );
});

test('intersecting two ranges keeps the keys in both', async (t) => {
  await fc.assert(
    fc.property(texts, texts, texts, texts, texts, (from, to, otherFrom, otherTo, key) => {
      const one = { from, to, reverse: true };
      const other = { from: otherFrom, to: otherTo, reverse: false };
      return isInRange(key, intersectRanges(one, other)) === (isInRange(key, one) && isInRange(key, other));
    }),
  );
  t.deepEqual(intersectRanges({ from: 'a', to: '', reverse: true }, { from: 'b', to: 'c' }), {
    from: 'b',
    to: 'c',
    reverse: true,
  });
});

test('client ranges exclude reserved keys', (t) => {
  t.deepEqual(publicRange({ from: '', to: '', reverse: false }), { from: '\u0001', to: '', reverse: false });
  t.deepEqual(publicRange({ from: 'a', to: 'b', reverse: true }), { from: 'a', to: 'b', reverse: true });
  t.is(publicRange({ from: '\0claim/', to: '\0claim0', reverse: false }), undefined);
});

test('a range bound must be valid Unicode and at most one byte longer than the longest key', (t) => {
  t.is(boundProblem('from', ''), undefined);
  t.is(boundProblem('from', keyAfter('k'.repeat(1024))), undefined);
  t.regex(boundProblem('from', 'k'.repeat(1026))!, /from is at most 1024 bytes/);
  t.regex(boundProblem('to', '\ud800')!, /to must be valid Unicode/);
  t.regex(boundProblem('prefix', 7)!, /prefix must be a string, not number/);
});
