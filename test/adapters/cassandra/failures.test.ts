import test from 'ava';
import { fromDriverError } from '../../../src/adapters/cassandra/failures.js';
import { COMPARE_AND_SET, READ_VALUE, WRITE_VALUE } from '../../../src/adapters/cassandra/schema.js';
import type { ErrorCode } from '../../../src/core/errors.js';
import { PROTOCOL_ERRORS } from './protocol-errors.js';

/** Each case: a title, the driver error, and the expected codes for a read and for a write. */
const CASES: readonly (readonly [string, object, ErrorCode, ErrorCode])[] = [
  ['a driver timeout', { name: 'OperationTimedOutError' }, 'TIMEOUT', 'OUTCOME_UNKNOWN'],
  ['a connection lost after sending', { isSocketError: true }, 'UNAVAILABLE', 'OUTCOME_UNKNOWN'],
  ['a connection lost before sending', { isSocketError: true, requestNotWritten: true }, 'UNAVAILABLE', 'UNAVAILABLE'],
  ['no reachable host', { name: 'NoHostAvailableError' }, 'UNAVAILABLE', 'UNAVAILABLE'],
  ['saturated connections', { name: 'BusyConnectionError' }, 'OVERLOADED', 'OVERLOADED'],
  ['a wrong password', { name: 'AuthenticationError' }, 'UNAUTHENTICATED', 'UNAUTHENTICATED'],
  ['an unknown datacenter', { name: 'ArgumentError' }, 'INVALID_ARGUMENT', 'INVALID_ARGUMENT'],
  ['a connection reset', { code: 'ECONNRESET', isSocketError: true }, 'UNAVAILABLE', 'OUTCOME_UNKNOWN'],
  ['a statement that stays unprepared', { code: 0x2500 }, 'UNAVAILABLE', 'UNAVAILABLE'],
  [
    'unreadable permissions',
    { code: 0x2100, message: 'Unable to perform authorization of permissions: Cannot achieve consistency level' },
    'UNAVAILABLE',
    'UNAVAILABLE',
  ],
  ['an unknown error', {}, 'TIMEOUT', 'OUTCOME_UNKNOWN'],
];

test("if no host is available, the error reports the first host's cause, such as a wrong password", (t) => {
  const asked = { ...WRITE_VALUE, level: 'QUORUM' };
  const none = (reason: Error): object => ({ name: 'NoHostAvailableError', innerErrors: { '10.0.0.1:9042': reason } });
  const refused = Object.assign(new Error('the password is wrong'), { name: 'AuthenticationError' });
  t.like(fromDriverError(none(refused), asked), { code: 'UNAUTHENTICATED', definite: true, retryable: false });
  const away = fromDriverError(none(new Error('connect ECONNREFUSED')), asked);
  t.like(away, { code: 'UNAVAILABLE', definite: true, retryable: true });
  t.regex(away.message, /10\.0\.0\.1:9042: connect ECONNREFUSED/);
});

for (const [what, error, read, write] of CASES) {
  test(`${what}: ${read} for a read, ${write} for a write`, (t) => {
    for (const [changes, code] of [
      [false, read],
      [true, write],
    ] as const) {
      const failure = fromDriverError(Object.assign(new Error('why'), error), {
        ...(changes ? WRITE_VALUE : READ_VALUE),
        level: 'QUORUM',
      });
      t.is(failure.code, code);
      t.is(failure.definite, code !== 'OUTCOME_UNKNOWN');
    }
  });
}

for (const { name, code, fields, read, write, transaction = write } of PROTOCOL_ERRORS) {
  test(`${name}: ${read} for a read, ${write} for a write, ${transaction} for a transaction`, (t) => {
    for (const [statement, expected] of [
      [READ_VALUE, read],
      [WRITE_VALUE, write],
      [COMPARE_AND_SET, transaction],
    ] as const) {
      const error = Object.assign(new Error('why'), { code }, fields);
      const failure = fromDriverError(error, { ...statement, level: 'QUORUM' });
      t.like(failure, { code: expected, definite: expected !== 'OUTCOME_UNKNOWN' });
      t.is(failure.message.includes('Nothing was done'), failure.definite);
    }
  });
}
