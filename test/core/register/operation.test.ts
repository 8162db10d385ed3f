import test from 'ava';
import { expiryOf, makeOperation, type Mutation, type Operation } from '../../../src/core/register/operation.js';
import { bytes, CLIENT, deleteOperation, putOperation } from './operations.js';

const id = { ...CLIENT, time: 1_000, sub: 0 };
const put = { kind: 'put', value: bytes('v'), encoding: 'bytes', ttlMs: 0, expect: null } as const;
const version = { time: 5, incarnation: 'a'.repeat(16), sub: 0, index: 0 };

const payloads: readonly Mutation[] = [
  put,
  { ...put, value: bytes('w') },
  { ...put, value: bytes('') },
  { ...put, encoding: 'msgpack' },
  { ...put, ttlMs: 1_000 },
  { ...put, expect: 'absent' },
  { ...put, expect: version },
  { ...put, expect: { ...version, index: 1 } },
  { kind: 'delete', expect: null },
  { kind: 'delete', expect: version },
  { kind: 'delete', expect: { ...version, sub: 1 } },
];

test('payloads that differ in any part have different fingerprints', (t) => {
  const prints = payloads.map((mutation) => makeOperation(id, 'consensus', mutation).fingerprint);
  t.is(new Set(prints).size, payloads.length);
});

test("a payload's fingerprint does not depend on the operation's id or replication mode", (t) => {
  for (const mutation of payloads) {
    const other = makeOperation({ ...id, time: 2_000 }, 'lww', mutation);
    t.is(makeOperation(id, 'consensus', mutation).fingerprint, other.fingerprint);
  }
});

test("expiry is counted from the operation's timestamp", (t) => {
  t.is(expiryOf(putOperation(7_000, 'v', { ttlMs: 3 })), 10_000);
  t.is(expiryOf(putOperation(7_000, 'v')), 0);
  t.is(expiryOf(deleteOperation(7_000)), 0);
});

test('makeOperation preserves its arguments', (t) => {
  const operation: Operation = makeOperation(id, 'blind', put);
  t.like(operation, { id, form: 'blind', mutation: put });
});
