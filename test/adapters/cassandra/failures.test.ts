import test from 'ava';
import { serverFailure } from '../../../src/adapters/cassandra/failures.js';
import type { ErrorCode } from '../../../src/core/errors.js';

/** Each case: a title, the driver error, and the expected codes for a read and for a write. */
const CASES: readonly (readonly [string, object, ErrorCode, ErrorCode])[] = [
  ['too few replicas', { code: 0x1000, required: 2, alive: 1 }, 'UNAVAILABLE', 'UNAVAILABLE'],
  ['a bootstrapping server', { code: 0x1002 }, 'UNAVAILABLE', 'UNAVAILABLE'],
  ['a replica timeout', { code: 0x1100, received: 1, blockFor: 2 }, 'TIMEOUT', 'OUTCOME_UNKNOWN'],
  ['replicas that failed', { code: 0x1500, received: 1, blockFor: 2 }, 'TIMEOUT', 'OUTCOME_UNKNOWN'],
  ['an overloaded server', { code: 0x1001 }, 'OVERLOADED', 'OUTCOME_UNKNOWN'],
  ['a driver timeout', { name: 'OperationTimedOutError' }, 'TIMEOUT', 'OUTCOME_UNKNOWN'],
  ['a connection lost after sending', { isSocketError: true }, 'UNAVAILABLE', 'OUTCOME_UNKNOWN'],
  ['a connection lost before sending', { isSocketError: true, requestNotWritten: true }, 'UNAVAILABLE', 'UNAVAILABLE'],
  ['no reachable host', { name: 'NoHostAvailableError' }, 'UNAVAILABLE', 'UNAVAILABLE'],
  ['saturated connections', { name: 'BusyConnectionError' }, 'OVERLOADED', 'OVERLOADED'],
  ['a wrong password', { name: 'AuthenticationError' }, 'UNAUTHENTICATED', 'UNAUTHENTICATED'],
  ['a role without permission', { code: 0x2100 }, 'PERMISSION_DENIED', 'PERMISSION_DENIED'],
  ['a missing table', { code: 0x2200 }, 'INVALID_ARGUMENT', 'INVALID_ARGUMENT'],
  ['an unknown error', {}, 'TIMEOUT', 'OUTCOME_UNKNOWN'],
];

test("if no host is available, the error reports the first host's cause, such as a wrong password", (t) => {
  const asked = { level: 'QUORUM', changes: true };
  const none = (reason: Error): object => ({ name: 'NoHostAvailableError', innerErrors: { '10.0.0.1:9042': reason } });
  const refused = Object.assign(new Error('the password is wrong'), { name: 'AuthenticationError' });
  t.like(serverFailure(none(refused), asked), { code: 'UNAUTHENTICATED', definite: true, retryable: false });
  const away = serverFailure(none(new Error('connect ECONNREFUSED')), asked);
  t.like(away, { code: 'UNAVAILABLE', definite: true, retryable: true });
  t.regex(away.message, /10\.0\.0\.1:9042: connect ECONNREFUSED/);
});

for (const [what, error, read, write] of CASES) {
  test(`${what}: ${read} for a read, ${write} for a write`, (t) => {
    for (const [changes, code] of [
      [false, read],
      [true, write],
    ] as const) {
      const failure = serverFailure(Object.assign(new Error('why'), error), { level: 'QUORUM', changes });
      t.is(failure.code, code);
      t.is(failure.definite, code !== 'OUTCOME_UNKNOWN');
    }
  });
}
