import test from 'ava';
import {
  toDeleteRequest,
  toListRequest,
  toPutRequest,
  type OperationDefaults,
  type UnaryPut,
} from '../../../../src/adapters/grpc/unary/unary-messages.js';
import type { MutateRequest } from '../../../../src/core/requests/request.js';
import { formatVersion } from '../../../../src/core/register/version.js';

/** A node whose policy defaults to last-writer-wins writes. */
const LWW: OperationDefaults = {
  chooseSlot: () => 0,
  mint: () => ({ time: 1_700_000_000_000_000, node: 'n1', incarnation: '00000000000000aa', sub: 0 }),
  formOf: () => 'lww',
};
const VERSION = { time: 1_700_000_000_000_000, incarnation: '00000000000000bb', sub: 1, index: 2 };
const PUT: UnaryPut = {
  key: 'k',
  value: new Uint8Array([1]),
  encoding: 'BYTES',
  level: 'LEVEL_DEFAULT',
  timeoutMs: 0,
  ttlMs: 0,
  keepExpiry: false,
  operationId: '',
  operationName: '',
};

test("an unconditional put uses the write mode of the cluster's consistency policy", (t) => {
  t.like(toPutRequest(PUT, LWW), { level: null, idempotencyKey: null, operation: { form: 'lww' } });
});

test('a write with a condition or idempotency key uses consensus at QUORUM under every policy', (t) => {
  for (const fields of [{ ifAbsent: true }, { ifVersion: formatVersion(VERSION) }, { operationName: 'order-1' }]) {
    t.like(toPutRequest({ ...PUT, ...fields }, LWW), { level: 'QUORUM', operation: { form: 'consensus' } });
    t.like(toDeleteRequest({ ...PUT, ...fields }, LWW), { level: 'QUORUM', operation: { form: 'consensus' } });
    t.like(toPutRequest({ ...PUT, ...fields, level: 'ALL' }, LWW), { level: 'ALL' });
    t.throws(() => toPutRequest({ ...PUT, ...fields, level: 'ONE' }, LWW), { name: 'CodecError' });
  }
});

test('the condition, idempotency key and TTL are copied to the request', (t) => {
  const message = { ...PUT, ifVersion: formatVersion(VERSION), operationName: 'order-1', ttlMs: 30_000 };
  const { idempotencyKey, operation } = toPutRequest(message, LWW) as MutateRequest;
  t.is(idempotencyKey, 'order-1');
  t.like(operation.mutation, { expect: VERSION, ttlMs: 30_000 });
  t.throws(() => toPutRequest({ ...message, ifVersion: 'v1' }, LWW), { name: 'CodecError' });
});

test('`after` narrows the range of a list request in both directions', (t) => {
  const list = { after: '', from: '', to: '', reverse: false, limit: 0, timeoutMs: 0 };
  t.deepEqual(toListRequest(list), { kind: 'list', from: '', to: '', reverse: false, limit: 1_000, timeoutMs: 5_000 });
  t.like(toListRequest({ ...list, from: 'b', to: 'x' }), { from: 'b', to: 'x' });
  t.like(toListRequest({ ...list, from: 'b', to: 'x', after: 'c' }), { from: 'c\0', to: 'x' });
  t.like(toListRequest({ ...list, from: 'b', to: 'x', after: 'a' }), { from: 'b', to: 'x' });
  t.like(toListRequest({ ...list, from: 'b', to: 'x', reverse: true, after: 'c' }), {
    from: 'b',
    to: 'c',
    reverse: true,
  });
  t.throws(() => toListRequest({ ...list, after: '\ud800' }), { name: 'CodecError' });
});
