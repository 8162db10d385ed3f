import test from 'ava';
import * as failures from '../../../src/client/failures.js';
import { storeClosedError, FulcrumError, type ErrorDetails } from '../../../src/core/errors.js';
import * as refusals from '../../../src/core/requests/refusals.js';
import type { ErrorReply } from '../../../src/core/requests/request.js';
import { connected, fails, settled } from '../client-fixture.js';
import { errorReply } from '../fake-cluster.js';

const CALL = { title: 'put of "a.b: (c"', mutates: true, isSafeToRepeat: false, unresolved: 1 };
const NO_EFFECT = /nothing|not sent|not applied/i;
const REFUSALS: readonly (readonly [cause: string, error: ErrorDetails])[] = [
  ['n2, n3', refusals.unavailable({ level: 'QUORUM', required: 2, received: 1, missing: ['n2', 'n3'] }).error],
  ['no time left', refusals.timeout('the request arrived with no time left and nothing was done').error],
  ['older than', refusals.tooOld(1).error],
  ['could not be registered', refusals.idempotencyKeyNotRegistered('id', undefined).error],
  ['before the deadline)', refusals.idempotencyKeyNotRegistered('id', refusals.deadlineMissed(false).error).error],
  ['is stopping', storeClosedError()],
  ['circuit breakers', failures.circuitOpen(CALL, { broken: ['n1'], required: 2, received: 1, retryAfterMs: 5 })],
  ['ran out of time', failures.queueTimeoutError(CALL)],
  ['reset', failures.connectionLost(CALL, 'n1', false, new Error('It was reset. Nothing was sent on it.'))],
];

for (const [cause, error] of REFUSALS) {
  test(`an OUTCOME_UNKNOWN message quotes the cause "${cause}" without saying that nothing was done`, (t) => {
    const ofClient = failures.finalCallError(CALL, new FulcrumError(error));
    t.true(ofClient.message.includes(cause), ofClient.message);
    t.notRegex(ofClient.message, NO_EFFECT);
    t.notRegex((refusals.unknownAfterRebalance({ kind: 'error', error }) as ErrorReply).error.message, NO_EFFECT);
  });
}

test('a misleading "nothing was done" is removed from an older node’s OUTCOME_UNKNOWN message', async (t) => {
  const here = await connected();
  const effect = ': the write may have been applied, now or later. Retry with the same operation id, or read the key';
  const message = `the key has moved, and then: ${refusals.STOPPING}${effect}`;
  here.cluster.script = () => errorReply('OUTCOME_UNKNOWN', { message, definite: false });
  const error = await settled(here, fails(t, here.client.put('k', 1), 'OUTCOME_UNKNOWN'));
  t.is(error.message, `the key has moved, and then: this node is stopping${effect}`);
});

test('a key that contains the text "Nothing was done" is quoted unchanged in error messages', (t) => {
  const call = { ...CALL, title: `put of ${JSON.stringify('"Nothing was done')}` };
  const failure = failures.attemptTimeoutError(call, 'n1', 5);
  t.true(failures.finalCallError(call, failure).message.includes(failure.message));
});
