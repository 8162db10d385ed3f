import test from 'ava';
import {
  idempotencyRecordKey,
  formatIdempotencyRecord,
  isReservedKey,
  idempotencyKeyProblem,
  parseIdempotencyRecord,
  type IdempotencyRecord,
} from '../../../src/core/idempotency/idempotency-record.js';
import { keyProblem } from '../../../src/core/limits/key-value-limits.js';
import { CLIENT } from './operations.js';

const claim: IdempotencyRecord = {
  key: 'k',
  fingerprint: 7,
  operation: { ...CLIENT, time: 5, sub: 0 },
  shared: false,
  outcome: null,
};
const missing = { time: 9, incarnation: 'a'.repeat(16), sub: 0, index: 0 };

test('an idempotency record without an outcome round-trips', (t) => {
  t.deepEqual(parseIdempotencyRecord(formatIdempotencyRecord(claim)), claim);
  t.deepEqual(parseIdempotencyRecord(formatIdempotencyRecord({ ...claim, shared: true })), { ...claim, shared: true });
});

const hostile: readonly (readonly [string, string])[] = [
  ['invalid JSON', '{'],
  ['null', 'null'],
  ['a number', '7'],
  ['an empty object', '{}'],
  ['a non-string key', JSON.stringify({ ...claim, key: 1 })],
  ['no fingerprint', JSON.stringify({ ...claim, fingerprint: null })],
  ['a malformed operation', JSON.stringify({ ...claim, operation: { ...claim.operation, time: 0 } })],
  ['no operation', JSON.stringify({ ...claim, operation: undefined })],
  ['no shared field', JSON.stringify({ ...claim, shared: undefined })],
  ['no outcome field', JSON.stringify({ ...claim, outcome: undefined })],
  [
    'an outcome with a malformed version',
    JSON.stringify({ ...claim, outcome: { version: { ...missing, incarnation: 'x' } } }),
  ],
];
for (const [what, text] of hostile) {
  test(`parsing an idempotency record rejects: ${what}`, (t) => {
    t.is(parseIdempotencyRecord(text), undefined);
  });
}

test('idempotency records use reserved keys, separate from client keys', (t) => {
  t.true(isReservedKey(idempotencyRecordKey('order-1')));
  t.not(idempotencyRecordKey('order-1'), idempotencyRecordKey('order-2'));
  t.false(isReservedKey('claim/order-1'));
});

test('an idempotency key is 1 to 255 characters of valid Unicode and fits in a storage key', (t) => {
  t.is(idempotencyKeyProblem('order-1'), undefined);
  for (const longest of ['x'.repeat(255), '中'.repeat(255)]) {
    t.is(idempotencyKeyProblem(longest), undefined);
    t.is(keyProblem(idempotencyRecordKey(longest)), undefined);
  }
  for (const refused of ['', 'x'.repeat(256), '\ud800']) t.regex(idempotencyKeyProblem(refused) ?? '', /operation id/);
});
