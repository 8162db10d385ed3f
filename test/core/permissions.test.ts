import test from 'ava';
import {
  INITIAL_USER_SNAPSHOT,
  formatUserSnapshot,
  hasPermission,
  continueAtNextSubrange,
  parseUserSnapshot,
  readableSubranges,
  sameToken,
  userProblem,
  type Grants,
} from '../../src/core/access/permissions.js';
import { compareKeys, rangeAfterKey, type KeyPage, type KeyRange } from '../../src/core/scan/key-range.js';
import { fc } from '../property-testing.js';

const NONE: Grants = { read: [], write: [], admin: [] };
const prefix = fc.string({ unit: fc.constantFrom('a', 'b', '\u{10ffff}'), maxLength: 3 });
const key = fc.string({ unit: fc.constantFrom('a', 'b', '\u{10ffff}'), minLength: 1, maxLength: 4 });

test('a permission covers the keys with its prefix, and admin implies read and write', (t) => {
  const ada = { ...NONE, read: ['shop/'], write: ['shop/carts/'], admin: ['lab/'] };
  t.true(hasPermission(ada, 'read', 'shop/carts/1') && hasPermission(ada, 'write', 'shop/carts/1'));
  t.false(
    hasPermission(ada, 'write', 'shop/prices') ||
      hasPermission(ada, 'read', 'shop') ||
      hasPermission(ada, 'admin', 'shop/'),
  );
  t.true(
    hasPermission(ada, 'read', 'lab/1') && hasPermission(ada, 'write', 'lab/1') && hasPermission(ada, 'admin', 'lab/'),
  );
  t.false(hasPermission(ada, 'admin', ''));
});

test('a scan returns exactly the readable keys, in order, for any permissions and range', async (t) => {
  await fc.assert(
    fc.property(
      fc.array(prefix, { maxLength: 4 }),
      fc.array(prefix, { maxLength: 2 }),
      fc.uniqueArray(key, { maxLength: 30 }),
      fc.record({ from: prefix, to: prefix, reverse: fc.boolean() }),
      (read, admin, keys, range) => {
        const grants = { ...NONE, read, admin };
        const inRange = (one: string, { from, to }: KeyRange): boolean =>
          compareKeys(one, from) >= 0 && (to === '' || compareKeys(one, to) < 0);
        const order = (a: string, b: string): number => (range.reverse ? compareKeys(b, a) : compareKeys(a, b));
        const expected = keys
          .filter((one) => inRange(one, range) && hasPermission(grants, 'read', one))
          .toSorted(order);
        const seen: string[] = [];
        let rest: KeyRange = range;
        for (let pages = 0; ; pages += 1) {
          const [part, ...others] = readableSubranges(grants, rest);
          if (part === undefined) break;
          const found = keys.filter((one) => inRange(one, part)).toSorted(order);
          const page = continueAtNextSubrange<KeyPage>(
            { keys: found, deleted: [], through: null },
            part,
            others.length === 0,
          );
          seen.push(...page.keys);
          if (page.through === null || pages > 10) break;
          rest = rangeAfterKey(rest, page.through);
        }
        t.deepEqual(seen, expected);
      },
    ),
  );
});

test('the user list round-trips, and malformed input is rejected', (t) => {
  const ada = { name: 'ada', ...NONE, read: ['shop/'], token: 'a'.repeat(64) };
  for (const snapshot of [
    INITIAL_USER_SNAPSHOT,
    { epoch: 3, users: new Map([['ada', ada]]) },
    { epoch: 4, users: new Map() },
  ])
    t.deepEqual(parseUserSnapshot(formatUserSnapshot(snapshot)), snapshot);
  const broken = [[null], [{ name: 'ada' }], [{ ...ada, token: 'short' }], {}, undefined, 'ada'];
  for (const users of broken) t.is(parseUserSnapshot(JSON.stringify({ epoch: 1, users })), undefined);
  for (const text of ['', 'null', '[]', '{}', '{"epoch":-1,"users":null}', '{"users":null}'])
    t.is(parseUserSnapshot(text), undefined, text);
});

test('a user needs a valid name, at least one permission and no reserved prefix', (t) => {
  t.is(userProblem('ada@example', { ...NONE, read: [''] }), undefined);
  t.regex(userProblem('a b', { ...NONE, read: [''] })!, /letters/);
  t.regex(userProblem('root', { ...NONE, read: [''] })!, /built-in user/);
  t.regex(userProblem('ada', NONE)!, /at least one permission/);
  t.regex(userProblem('ada', { ...NONE, admin: ['\u0000users'] })!, /reserved character/);
});

test('a permission does not cover keys with a lookalike prefix', (t) => {
  const ada = { ...NONE, read: ['shop/'] };
  for (const key of [
    'shop',
    'shop\\1',
    'Shop/1',
    ' shop/1',
    'shop\u0000/1',
    'sh\u043ep/1',
    'shop\uff0f1',
    'shop%2F1',
    '/shop/1',
  ])
    t.false(hasPermission(ada, 'read', key), key);
});

test('token comparison is exact and reads both hashes in full', (t) => {
  t.true(sameToken('ab', 'ab'));
  for (const other of ['ac', 'a', 'abb', '']) t.false(sameToken(other, 'ab'));
  const expected = 'a'.repeat(64);
  for (const given of ['b'.repeat(64), `${'a'.repeat(63)}b`, expected]) {
    let looks = 0;
    const watched = { length: given.length, charCodeAt: (at: number) => ((looks += 1), given.charCodeAt(at)) };
    t.is(sameToken(watched as unknown as string, expected), given === expected);
    t.is(looks, expected.length);
  }
});
