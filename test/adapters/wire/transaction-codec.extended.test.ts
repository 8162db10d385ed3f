import test from 'ava';
import { decodeRecord, encodeRecord, viewRecord } from '../../../src/adapters/disk/record-codec.js';
import { CodecError } from '../../../src/adapters/wire/codec-error.js';
import { configField } from '../../../src/adapters/wire/membership-codec.js';
import {
  decodeClientFrame,
  decodeNodeFrame,
  encodeReplies,
  encodeRequests,
} from '../../../src/adapters/wire/pipe-frames.js';
import { decodeState, encodeState } from '../../../src/adapters/wire/state-codec.js';
import { decodeTransactionMutation, encodeTransactionMutation } from '../../../src/adapters/wire/transaction-codec.js';
import { INITIAL_MEMBERSHIP_CONFIG, withTransactions } from '../../../src/core/members/membership-config.js';
import { conditionFailed } from '../../../src/core/requests/refusals.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { makeIncrement } from '../../../src/core/register/counter.js';
import { KEEP_EXPIRY } from '../../../src/core/register/operation.js';
import { transactionFingerprint, transactionOf } from '../../../src/core/register/transaction.js';
import { NO_VERSION } from '../../../src/core/register/version.js';
import type { Reply } from '../../../src/core/requests/request.js';
import { RECEIPT } from '../../core/receipts.js';
import { sameState, State } from '../../../src/core/register/state.js';
import { decodeSlot, encodeSlot } from '../../../src/core/transaction/slot-codec.js';
import { fc } from '../../property-testing.js';
import { ballots, mutationOf, mutations } from '../arbitrary-records.js';
import { comparable, requests } from './arbitrary-frames.js';
import { lockedStates, slots, transactionals, transactionRequests } from './arbitrary-transactions.js';

const DAMAGED_RUNS = { numRuns: 500 };
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** Returns undefined if the input is refused with a CodecError. Any other error fails the test. */
function unlessRefused<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof CodecError) return undefined;
    throw error;
  }
}

test('transactions and their steps round-trip in a frame with other requests', async (t) => {
  await fc.assert(
    fc.property(fc.array(fc.oneof(transactionRequests, requests), { minLength: 1 }), (list) => {
      const batch = list.map((request, id) => ({ id, request }));
      t.deepEqual(
        comparable(decodeClientFrame(encodeRequests(batch))),
        comparable({ kind: 'requests', requests: batch }),
      );
    }),
  );
});

const VALUE = { value: Uint8Array.of(1), encoding: 'msgpack', ttlMs: 5 } as const;

test('a transaction of release 0.3.0 keeps its encoding and its fingerprint', (t) => {
  const transaction = transactionOf('commit', [
    { key: 'a', expect: 'absent', write: null },
    { key: 'b', expect: null, write: { value: null, encoding: 'bytes', ttlMs: 0 } },
    { key: 'c', expect: null, write: VALUE },
  ]);
  t.is(hex(encodeTransactionMutation(transaction)), '0000000300016101000001620001000163000300000001010000000000000005');
  t.is(transactionFingerprint(transaction), 3_216_266_170);
});

test('the fingerprint covers a kept expiry and every field of an increment', (t) => {
  const writes = [
    ...[0, KEEP_EXPIRY].map((ttlMs) => ({ ...VALUE, ttlMs })),
    ...[{}, { by: 2 }, { min: 2 }, { max: 2 }, { ttlMs: 2 }].map((change) => ({ ...makeIncrement(1), ...change })),
  ];
  const commits = writes.map((write) => transactionOf('commit', [{ key: 'k', expect: null, write }]));
  t.is(new Set(commits.map(transactionFingerprint)).size, writes.length);
});

test('sums and failed items round-trip beside the results of plain increments', (t) => {
  const found = { version: NO_VERSION, accepted: NO_BALLOT, existed: true, receipt: RECEIPT, serverMicros: 1 };
  const failed = conditionFailed(found);
  const frameOf = (...list: Reply[]) =>
    encodeReplies(
      list.map((reply, id) => ({ id, reply })),
      1,
    );
  const replies: Reply[] = [
    { kind: 'mutated', ...found, sums: [0, Number.MIN_SAFE_INTEGER, 7] },
    { ...failed, failedItem: 0, counter: 'overflow' },
    { kind: 'mutated', ...found, counter: 3 },
    { ...failed, failedItem: 99 },
    { ...failed, counter: 'below-min' },
    { kind: 'mutated', ...found, sums: [-1] },
  ];
  t.like(decodeNodeFrame(frameOf(...replies)), { replies: replies.map((reply) => ({ reply })) });
  t.is(hex(frameOf({ ...failed, failedItem: 2 })), hex(frameOf({ ...failed, counter: 2 })), 'as in wire version 12');
});

test('a damaged transaction, lock or release is refused, unless it is the exact encoding of another', async (t) => {
  await fc.assert(
    fc.property(transactionals, mutations, (original, damage) => {
      const bytes = mutationOf(encodeTransactionMutation(original), damage);
      const decoded = unlessRefused(() => decodeTransactionMutation(bytes, original.expect));
      if (damage.kind === 'cut') t.is(decoded, undefined);
      else if (decoded !== undefined) t.is(hex(encodeTransactionMutation(decoded)), hex(bytes));
    }),
    DAMAGED_RUNS,
  );
});

test('a slot round-trips, and a damaged one is refused unless it is the exact encoding of another', async (t) => {
  await fc.assert(
    fc.property(slots, mutations, (slot, damage) => {
      t.deepEqual(comparable(decodeSlot(encodeSlot(slot))!), comparable(slot));
      const bytes = mutationOf(encodeSlot(slot), damage);
      const decoded = decodeSlot(bytes);
      if (damage.kind === 'cut') t.is(decoded, undefined);
      else if (decoded !== undefined) t.is(hex(encodeSlot(decoded)), hex(bytes));
    }),
    DAMAGED_RUNS,
  );
});

test('a state keeps its intent on the wire and on disk', async (t) => {
  await fc.assert(
    fc.property(lockedStates, ballots, (state, accepted) => {
      const original = new State(state);
      const stored = encodeRecord({ promised: accepted, accepted, state, maxOpTime: 1 });
      for (const read of [decodeState(encodeState(state)), decodeRecord(stored).state!, viewRecord(stored).state!]) {
        t.true(sameState(read, original));
        t.deepEqual(comparable(read.intent!), comparable(original.intent!));
      }
    }),
  );
});

test('a damaged state with an intent is refused, or decodes to a state that round-trips', async (t) => {
  await fc.assert(
    fc.property(lockedStates, mutations, (state, damage) => {
      const decoded = unlessRefused(() => decodeState(mutationOf(encodeState(state), damage)));
      if (decoded !== undefined) t.true(sameState(decodeState(encodeState(new State(decoded))), decoded));
    }),
    DAMAGED_RUNS,
  );
});

test('a configuration has a fifth field only once transactions are enabled', (t) => {
  const enabled = withTransactions(INITIAL_MEMBERSHIP_CONFIG);
  t.deepEqual(configField.pack(INITIAL_MEMBERSHIP_CONFIG), [1, null, [], null]);
  for (const config of [INITIAL_MEMBERSHIP_CONFIG, enabled])
    t.deepEqual(configField.unpack(configField.pack(config)), config);
  for (const extra of [[false], [null], [true, true]])
    t.throws(() => configField.unpack([1, null, [], null, ...extra]), { instanceOf: CodecError });
});
