/** An error keeps its cause and its reason on every connection. */
import test from 'ava';
import { GrpcStatusError } from '../../../src/adapters/grpc/client-session.js';
import { errorFromTrailers, failure, fromGrpc } from '../../../src/adapters/grpc/grpc-errors.js';
import { REPLY_DROPPED } from '../../../src/adapters/grpc/reply-queue.js';
import { decodeLinkReply, encodeReplyFrame } from '../../../src/adapters/wire/link-replies.js';
import { OTHER_USER_REPLY } from '../../../src/core/access/operation-user.js';
import { definiteError, explain, quoteCause, storeClosedError, type ErrorDetails } from '../../../src/core/errors.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { transactionOf } from '../../../src/core/register/transaction.js';
import { NO_VERSION } from '../../../src/core/register/version.js';
import * as refusals from '../../../src/core/requests/refusals.js';
import type { ErrorReply } from '../../../src/core/requests/request.js';
import { BLOCKED_REPLY, failedCheckReply } from '../../../src/core/transaction/transaction-replies.js';
import * as auth from '../../../src/node/users/auth-errors.js';
import { RECEIPT } from '../../core/receipts.js';
import { overWire } from './frame-round-trip.js';

const SHORT = { level: 'QUORUM', required: 2, received: 1, missing: ['n2', 'n3'] } as const;
const GET = { kind: 'get', key: 'k', level: null, allowStale: false, timeoutMs: 1 } as const;
const FOUND = { version: NO_VERSION, existed: true, receipt: RECEIPT, accepted: NO_BALLOT, serverMicros: 1 };
const SKEW = { replica: 'n2', ahead: 2e6 };
const ADDITION = { kind: 'increment', by: 1, min: 0, max: 1, ttlMs: 0, expect: null } as const;
const TRANSACTION = transactionOf('commit', [{ key: 'k', expect: null, write: ADDITION }]);

const replyOf = (error: ErrorDetails): ErrorReply => ({ kind: 'error', error });
const overPipe = (error: ErrorDetails): ErrorDetails => overWire(replyOf(error)).error;

type Builder = Exclude<keyof typeof refusals, 'describeClockSkew' | 'mayHaveBeenApplied' | 'reachesOnlyMinority'>;

/** The type makes a new refusal fail to compile until it has a sample. */
const SAMPLES: Record<Builder, readonly ErrorReply[]> = {
  aboveClientLimit: [refusals.aboveClientLimit(3, 2)],
  alarm: [refusals.alarm()],
  callerError: [replyOf(refusals.callerError(refusals.conditionFailed(FOUND), 'Nothing was done'))],
  clockSkew: [refusals.clockSkew('n1', SKEW)],
  conditionFailed: [true, false].map((existed) => refusals.conditionFailed({ ...FOUND, existed })),
  counterError: (['below-min', 'above-max', 'not-integer', 'overflow'] as const)
    .map(refusals.counterError)
    .map(replyOf),
  damagedKey: [refusals.damagedKey()],
  deadlineMissed: [true, false].map((mayHaveApplied) => refusals.deadlineMissed(mayHaveApplied)),
  diskFull: [refusals.diskFull(['n1'], 2, 1)],
  idempotencyKeyNotRegistered: [undefined, refusals.unavailable(SHORT), refusals.deadlineMissed(true)].map((reply) =>
    refusals.idempotencyKeyNotRegistered('order 😀', reply?.error),
  ),
  invalid: [refusals.invalid('the operation id is malformed')],
  levelNotMet: [refusals.levelNotMet(SHORT, NO_VERSION)],
  noMajority: [refusals.noMajority('PC/EC', GET, SHORT)],
  noTimeLeft: [refusals.noTimeLeft()],
  notReplica: [refusals.notReplica()],
  opMismatch: [refusals.opMismatch()],
  opOfOtherKey: [refusals.opOfOtherKey()],
  outcomeUnknown: [refusals.outcomeUnknown('no majority answered')],
  overloaded: [refusals.overloaded('this node is busy')],
  queuedTooLong: [refusals.queuedTooLong(5)],
  readNeedsSpace: [refusals.readNeedsSpace(SHORT, ['n1'])],
  reservedKey: [refusals.reservedKey()],
  scanIncomplete: [refusals.scanIncomplete(['n1', 'n2', 'n3'], SHORT)],
  slowClock: [refusals.slowClock('n1', 2e6)],
  starting: [refusals.starting('it is catching up'), refusals.starting('it waits for n2', ['n2'])],
  stillLocked: [true, false].map(refusals.stillLocked),
  stopping: [refusals.stopping()],
  throttled: [refusals.throttled(10, 5)],
  timeout: [refusals.timeout('not enough replicas answered')],
  tooOld: [refusals.tooOld(1)],
  transactionsUnconfirmed: [refusals.transactionsUnconfirmed()],
  unavailable: [SHORT, { ...SHORT, missing: [] }].map((shortfall) => refusals.unavailable(shortfall)),
  unconfirmedClock: [refusals.unconfirmedClock('n1')],
  unknownAfterRebalance: [refusals.unknownAfterRebalance(refusals.stopping()) as ErrorReply],
  unreadable: [refusals.unreadable('transaction slot 1 is damaged')],
  withStaleReadHint: [replyOf(refusals.withStaleReadHint(refusals.unavailable(SHORT).error, 'allow_stale'))],
};

const OTHER_SAMPLES = {
  transactions: [
    BLOCKED_REPLY,
    failedCheckReply(TRANSACTION, undefined, FOUND),
    failedCheckReply(TRANSACTION, 0, FOUND),
    failedCheckReply(TRANSACTION, 0, FOUND, 'overflow'),
  ],
  users: [
    OTHER_USER_REPLY.error,
    auth.unknownUser('ada', true),
    auth.permissionError({ read: [], write: [], admin: [] }, 'ada', 'write', 'k', 'for 5 s')!,
    auth.invalidUserChange('the user exists'),
    auth.userListUnavailable(),
  ].map(replyOf),
  'the server': [REPLY_DROPPED, storeClosedError()].map(replyOf),
};

for (const [name, replies] of Object.entries({ ...SAMPLES, ...OTHER_SAMPLES }))
  test(`${name}: the cause and the reason arrive with the message`, (t) => {
    for (const { error } of replies) {
      const received = overPipe(error);
      t.deepEqual(
        [received.message, quoteCause(received), received.reason],
        [error.message, quoteCause(error), error.reason],
      );
    }
  });

const REWORDED = definiteError('UNAVAILABLE', explain('the node is busy', 'No data changed', 'Retry.'), true);

test('the cause and the reason do not depend on the message', (t) => {
  t.like(overPipe({ ...REWORDED, reason: 'stopping' }), { causeText: 'the node is busy', reason: 'stopping' });
  const { message } = refusals.stopping().error;
  t.like(overPipe(definiteError('UNAVAILABLE', message, true)), { causeText: undefined, reason: undefined });
});

test('a cause is truncated with its message', (t) => {
  const { message, causeText } = overPipe(refusals.invalid('é'.repeat(5_000)).error);
  t.deepEqual([message.length, causeText], [4_096, message]);
});

test('a forwarding node keeps the cause', (t) => {
  const frame = { kind: 'forwarded', to: 1, bulk: false, indexes: [0], replies: [replyOf(REWORDED)] } as const;
  t.like(decodeLinkReply(encodeReplyFrame(frame, 0)), { frame: { replies: [{ error: REWORDED }] } });
});

test('a gRPC status carries its cause', (t) => {
  const { code, details, metadata } = failure(REWORDED);
  const status = new GrpcStatusError(code, details, metadata.getMap() as Record<string, string>);
  t.is(quoteCause(errorFromTrailers(status)!), 'the node is busy');
  t.is(quoteCause(fromGrpc(status, 'n1:7401', false)), 'The stream to n1:7401 is closed: the node is busy');
});
