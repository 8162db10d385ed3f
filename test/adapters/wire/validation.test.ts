import test from 'ava';
import { readReplies, writeReplies } from '../../../src/adapters/wire/columns/reply-columns.js';
import { readFrame } from '../../../src/adapters/wire/frame-reader.js';
import { FrameWriter } from '../../../src/adapters/wire/frame-writer.js';
import { decodeClientFrame, encodeRequests } from '../../../src/adapters/wire/pipe-frames.js';
import { ReceiptShapeCache } from '../../../src/core/receipt.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { makeOperation } from '../../../src/core/register/operation.js';
import { transactionOf } from '../../../src/core/register/transaction.js';
import { NO_VERSION, versionOf } from '../../../src/core/register/version.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import { refusalOf } from '../../../src/node/requests/request-check.js';

const ballot = { time: 1_700_000_000_000_000, node: 'n1', incarnation: '0123456789abcdef', sub: 0 };
const get = { kind: 'get', key: 'k', level: 'QUORUM', allowStale: false, timeoutMs: 5 } as const;
const operation = makeOperation(ballot, 'consensus', transactionOf('validate', []));
const write = { kind: 'mutate', key: 'k', level: 'QUORUM', operation, idempotencyKey: null, timeoutMs: 5 } as const;
const batchOf = (requests: Request[]) => requests.map((request, index) => ({ id: index + 1, request }));

test('validations and first reads stay with their requests', (t) => {
  const requests = batchOf([
    { ...get, validation: 'wait' as const },
    { ...get, validation: undefined },
    { ...get, validation: 'no-wait' as const, known: versionOf(ballot, 0) },
    { ...write, hasFirstReads: true as const },
    { ...write, hasFirstReads: undefined },
  ]);
  t.like(decodeClientFrame(encodeRequests(requests)), { requests });
});

test('only nodes may send a validation', (t) => {
  const from = (origin: 'client' | 'peer') => refusalOf({ ...get, validation: 'wait' as const }, origin);
  t.like(from('client'), { error: { code: 'INVALID_ARGUMENT' } });
  t.is(from('peer'), undefined);
});

test('floors stay with their replies', (t) => {
  const counts = { required: 1, answered: 1, unreachable: 0, durableCopies: 1, rounds: 1 };
  const receipt = new ReceiptShapeCache('PC/EC', 'n1').of(['n1'], {
    operation: 'get',
    level: 'QUORUM',
    guarantee: 'linearizable',
    ...counts,
  });
  const absent = { kind: 'value', value: null, encoding: 'bytes', version: NO_VERSION, accepted: NO_BALLOT } as const;
  const floors = [{ ballot, epoch: 2 ** 40 }, undefined, { ballot: NO_BALLOT, epoch: 1 }];
  const replies = floors.map((floor): Reply => ({ ...absent, receipt, serverMicros: 0, floor }));
  const writer = new FrameWriter();
  writeReplies(writer.begin(), replies);
  t.like(
    readFrame(writer.finish(), (reader) => readReplies(reader, replies.length)),
    replies,
  );
});
