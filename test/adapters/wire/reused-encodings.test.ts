/**
 * Some features reuse the encoding of another message. The fixture holds their bytes, which must never change.
 */
import { readFileSync } from 'node:fs';
import test from 'ava';
import { decodeNodeFrame, encodeReplies } from '../../../src/adapters/wire/pipe-frames.js';
import { FulcrumError, refusalReason } from '../../../src/core/errors.js';
import { decodeIdempotencyRecord, encodeIdempotencyRecord } from '../../../src/core/idempotency/idempotency-record.js';
import { NO_BALLOT, type Ballot } from '../../../src/core/register/ballot.js';
import { makeIncrement } from '../../../src/core/register/counter.js';
import { applyOperations, type ApplyContext } from '../../../src/core/register/mutation.js';
import { OpWindow } from '../../../src/core/register/op-window.js';
import { makeOperation } from '../../../src/core/register/operation.js';
import { State } from '../../../src/core/register/state.js';
import type { Transaction } from '../../../src/core/register/transaction.js';
import { versionOf } from '../../../src/core/register/version.js';
import { stopping } from '../../../src/core/requests/refusals.js';
import type { Reply, SnapshotReply, ValueReply } from '../../../src/core/requests/request.js';
import { failedCheckReply, snapshotReply } from '../../../src/core/transaction/transaction-replies.js';
import { RECEIPT } from '../../core/receipts.js';

const FIXTURE = new URL('../../../../test/fixtures/reused-encodings.json', import.meta.url);
const RECORDED = JSON.parse(readFileSync(FIXTURE, 'utf8')) as Record<string, string>;

const BALLOT: Ballot = { time: 1_000, node: 'n1', incarnation: '0123456789abcdef', sub: 0 };
const VERSION = versionOf(BALLOT, 0);
const TIMING = { receipt: RECEIPT, serverMicros: 7 };
const FOUND = { version: VERSION, existed: true, accepted: BALLOT, ...TIMING };
const READ: ValueReply = {
  kind: 'value',
  value: Buffer.from('v'),
  encoding: 'bytes',
  version: VERSION,
  accepted: BALLOT,
  expiresAt: 9_000,
  receipt: { ...RECEIPT, rounds: 9 },
  serverMicros: 1,
};
const TRANSACTION: Transaction = {
  kind: 'transaction',
  action: 'commit',
  expect: null,
  items: [
    { key: 'a', expect: 'absent', write: null },
    { key: 'b', expect: null, write: makeIncrement(1) },
  ],
};

function recorded(title: string): Buffer {
  return Buffer.from(RECORDED[title]!, 'hex');
}

function recordedReply(title: string): Reply {
  const frame = decodeNodeFrame(recorded(title));
  if (frame.kind !== 'replies') throw new Error(`expected replies, not ${frame.kind}`);
  return frame.replies[0]!.reply;
}

for (const [title, reply, expected] of [
  ['an empty snapshot', snapshotReply({ values: new Map(), ...TIMING }), { kind: 'snapshot', ...TIMING }],
  [
    'a snapshot',
    snapshotReply({ values: new Map(['b', 'a'].map((key) => [key, READ])), ...TIMING }),
    { kind: 'snapshot', ...TIMING },
  ],
  ['a failed check', failedCheckReply(TRANSACTION, 0, FOUND), { failedItem: 0, counter: undefined }],
  [
    'a refused increment of a transaction',
    failedCheckReply(TRANSACTION, 1, FOUND, 'above-max'),
    { failedItem: 1, counter: 'above-max' },
  ],
] as const)
  test(`the reply to ${title} keeps its bytes, also when it is relayed`, (t) => {
    for (const sent of [reply, recordedReply(title)]) {
      t.like(sent, expected);
      t.deepEqual(encodeReplies([{ id: 1, reply: sent }], 0), recorded(title));
    }
  });

test("a decoded snapshot has only its own keys, each with the snapshot's receipt", (t) => {
  const { values } = recordedReply('a snapshot') as SnapshotReply;
  t.deepEqual([...values.keys()], ['b', 'a']);
  t.like(values.get('a'), { version: VERSION, expiresAt: 9_000, ...TIMING });
});

test('the reason for a refusal is not a property of the public error', (t) => {
  const error = new FulcrumError(stopping().error);
  t.is(refusalReason(error), 'stopping');
  t.false('reason' in error || 'reason' in error.toJSON());
});

for (const [title, key, result] of [
  ['a failed check', '', { failedItem: 0 }],
  ['a refused increment of a transaction', '', { failedItem: 1, incrementFailure: 'above-max' }],
  ['an increment', 'k', { applied: true, counter: 1 }],
] as const)
  test(`the idempotency record of ${title} keeps its bytes, also when it is rewritten`, (t) => {
    const outcome = {
      applied: false,
      existed: true,
      version: VERSION,
      guarantee: 'quorum',
      accepted: NO_BALLOT,
      ...result,
    } as const;
    const record = { key, fingerprint: 3, operation: BALLOT, shared: true, outcome };
    const bytes = recorded(`the record of ${title}`);
    const decoded = decodeIdempotencyRecord(bytes)!;
    t.deepEqual(decoded, record);
    for (const stored of [record, decoded]) t.deepEqual(Buffer.from(encodeIdempotencyRecord(stored)), bytes);
  });

const CONTEXT: ApplyContext = { ballot: BALLOT, owner: null, now: 1_000, windowSize: 4, lifetime: 1_000 };
const INCREMENTS = [makeIncrement(5), makeIncrement(-(2 ** 52)), makeIncrement(-1, { min: 0 })].map((increment, at) =>
  makeOperation({ ...BALLOT, time: 1 + at }, 'consensus', increment),
);
const DELETE = makeOperation({ ...BALLOT, time: 4 }, 'consensus', { kind: 'delete', expect: null });

test('a window with increments keeps its bytes, and lists each increment once', (t) => {
  const bytes = recorded('a window with increments');
  t.deepEqual(Buffer.from(applyOperations(State.absent(0), INCREMENTS, CONTEXT).state.window.bytes), bytes);
  const window = OpWindow.fromBytes(bytes)!;
  t.deepEqual(
    window.entries().map((entry) => window.counterOf(entry)),
    [5, 5 - 2 ** 52, 'below-min'],
  );
});

test('a result whose increment was evicted keeps its bytes and its version, but is not an operation', (t) => {
  const { state } = applyOperations(State.absent(0), INCREMENTS, CONTEXT);
  const { window } = applyOperations(state, [DELETE], CONTEXT).state;
  t.deepEqual(Buffer.from(window.bytes), recorded('a window with a result whose increment was evicted'));
  t.deepEqual(
    window.entries().map((entry) => [entry.opTime, window.counterOf(entry)]),
    [
      [3, 'below-min'],
      [4, undefined],
    ],
  );
  t.deepEqual(
    window.versions().map(({ index }) => index),
    [1, 1, 1, 0],
  );
});
