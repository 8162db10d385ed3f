import test from 'ava';
import { fromGrpc } from '../../../src/adapters/grpc/grpc-errors.js';
import * as failures from '../../../src/client/failures.js';
import { quoteCause, storeClosedError, FulcrumError, type ErrorDetails } from '../../../src/core/errors.js';
import * as refusals from '../../../src/core/requests/refusals.js';
import type { ErrorReply } from '../../../src/core/requests/request.js';
import { overWire } from '../../adapters/wire/frame-round-trip.js';

const CALL = { title: 'put of "a.b: (c"', mutates: true, isSafeToRepeat: false, unresolved: 1 };
const NO_EFFECT = /nothing|not sent|not applied/i;
const RESET = fromGrpc(new Error('It was reset.'), 'n1:7401', true);
const REFUSALS: readonly (readonly [cause: string, error: ErrorDetails])[] = [
  ['n2, n3', refusals.unavailable({ level: 'QUORUM', required: 2, received: 1, missing: ['n2', 'n3'] }).error],
  ['no time left', refusals.noTimeLeft().error],
  ['older than', refusals.tooOld(1).error],
  ['could not be registered', refusals.idempotencyKeyNotRegistered('id', undefined).error],
  ['before the deadline)', refusals.idempotencyKeyNotRegistered('id', refusals.deadlineMissed(false).error).error],
  ['is stopping', storeClosedError()],
  ['circuit breakers', failures.circuitOpen(CALL, { broken: ['n1'], required: 2, received: 1, retryAfterMs: 5 })],
  ['ran out of time', failures.queueTimeoutError(CALL)],
  ['reset', failures.connectionLost(CALL, 'n1', false, RESET)],
  ['no node', failures.noNodeAvailable(CALL, { message: RESET.message, causeText: quoteCause(RESET) }, RESET)],
  ['faster than', failures.shedByClient(CALL)],
  ['already queued', failures.queueIsFull(CALL, 5)],
  ['is closed', failures.clientIsClosed(CALL)],
  ['the rate limit', failures.throttledTooLong(CALL)],
  ['burst size', failures.burstExceededError(CALL, 2, 1)],
];

for (const [cause, error] of REFUSALS) {
  test(`an OUTCOME_UNKNOWN message quotes the cause "${cause}" without saying that nothing was done`, (t) => {
    const ofClient = failures.finalCallError(CALL, new FulcrumError(error));
    t.true(ofClient.message.includes(cause), ofClient.message);
    t.notRegex(ofClient.message, NO_EFFECT);
    t.notRegex((refusals.unknownAfterRebalance({ kind: 'error', error }) as ErrorReply).error.message, NO_EFFECT);
  });
}

test('a key that contains the text "Nothing was done" is quoted unchanged in error messages', (t) => {
  const call = { ...CALL, title: `put of ${JSON.stringify('"Nothing was done')}` };
  const failure = failures.attemptTimeoutError(call, 'n1', 5);
  t.true(failures.finalCallError(call, failure).message.includes(failure.message));
});

test("a transaction's remedy replaces that of the node", (t) => {
  const messageFor = (reply: ErrorReply): string =>
    failures.finalCallError({ ...CALL, resolveCall: 'resolve()' }, new FulcrumError(overWire(reply).error)).message;
  t.is(
    messageFor(refusals.outcomeUnknown('no majority answered')),
    'no majority answered: the write may have been applied, now or later. Call resolve() to find out',
  );
  t.is(messageFor(refusals.alarm()), `${refusals.alarm().error.message}. Call resolve() to find out`);
});

test('the cause of an error is not visible to applications', (t) => {
  const error = new FulcrumError(refusals.stopping().error);
  t.is(quoteCause(error), 'this node is stopping');
  t.false('causeText' in error || 'causeText' in error.toJSON());
});
