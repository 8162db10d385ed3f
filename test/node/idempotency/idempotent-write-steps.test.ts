import test from 'ava';
import type { IdempotencyRecord } from '../../../src/core/idempotency/idempotency-record.js';
import { IdempotentWrite, type Step } from '../../../src/node/idempotency/idempotent-write.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { makeOperation, type Mutation } from '../../../src/core/register/operation.js';
import { NO_VERSION } from '../../../src/core/register/version.js';
import * as refusals from '../../../src/core/requests/refusals.js';
import type { MutateRequest, Reply } from '../../../src/core/requests/request.js';

const NOW = 1_000_000_000;
const TIMEOUT_MS = 5_000;
const PUT: Mutation = { kind: 'put', value: new Uint8Array([1]), encoding: 'bytes', ttlMs: 0, expect: null };
const WRITTEN = {
  kind: 'mutated',
  existed: false,
  version: NO_VERSION,
  accepted: NO_BALLOT,
  receipt: { guarantee: 'linearizable' },
} as Reply;
const CONFLICT = refusals.outcomeUnknown('another write preempted this one');

const idAt = (time: number) => ({ time, node: 'client', incarnation: 'a'.repeat(16), sub: 0 });
const operation = makeOperation(idAt(NOW), 'consensus', PUT);
const request: MutateRequest = {
  kind: 'mutate',
  key: 'k',
  level: 'QUORUM',
  operation,
  idempotencyKey: 'order-1',
  above: undefined,
  timeoutMs: TIMEOUT_MS,
};

const newWrite = () =>
  new IdempotentWrite(request, 'order-1', TIMEOUT_MS, {
    clusterTime: () => NOW,
    newAttemptId: () => 'me',
    hasSlowPrimary: () => false,
    newOperationId: (time) => ({ ...idAt(time), node: 'n1' }),
  });

/** A record that another attempt created `ageMs` ago. */
const recordOfOther = (ageMs: number): IdempotencyRecord => ({
  key: 'k',
  fingerprint: operation.fingerprint,
  operation: idAt(NOW - ageMs * 1_000),
  shared: false,
  outcome: null,
});

function stepOf<Name extends Step['do']>(name: Name, step: Step) {
  if (step.do !== name) throw new Error(`expected the step ${name}, not ${step.do}`);
  return step as Extract<Step, { do: Name }>;
}

/** Returns a write that lost the race to create the record, and its step after reading `record`. */
function afterFinding(record: IdempotencyRecord | undefined) {
  const write = newWrite();
  write.start(0);
  stepOf('read', write.onWritten(CONFLICT, 1));
  return { write, step: write.onRead(record, 2) };
}

const errorOf = (reply: Reply) => (reply.kind === 'error' ? reply.error : undefined);

test('the first attempt creates the record, executes, and stores the outcome', (t) => {
  const write = newWrite();
  const { record } = stepOf('write', write.start(0));
  t.like(record, { key: 'k', operation: operation.id, outcome: null });
  t.like(write.onWritten(WRITTEN, 1), { do: 'execute', operationId: operation.id });
  const { reply, change } = stepOf('report', write.onExecuted(WRITTEN, 2));
  t.is(reply, WRITTEN);
  t.like(change(record).outcome, { applied: true, guarantee: 'linearizable' });
});

test('a stored outcome is replayed without an execution', (t) => {
  const outcome = {
    applied: true,
    existed: false,
    version: NO_VERSION,
    guarantee: 'quorum',
    accepted: NO_BALLOT,
  } as const;
  t.like(afterFinding({ ...recordOfOther(0), outcome }).step, { do: 'replay', outcome });
});

test('the record of another key or payload, or a malformed one, ends in OP_MISMATCH', (t) => {
  const other = recordOfOther(0);
  for (const record of [{ ...other, key: 'other' }, { ...other, fingerprint: other.fingerprint + 1 }, undefined])
    t.is(errorOf(stepOf('finish', afterFinding(record).step).reply)?.code, 'OP_MISMATCH');
});

test('an attempt polls while another is in flight, and joins it after half of the timeout', (t) => {
  const record = recordOfOther(10);
  const { write, step } = afterFinding(record);
  t.deepEqual(step, { do: 'read', delayMs: 4 });
  t.deepEqual(write.onRead(record, 10), { do: 'read', delayMs: 8 });
  t.deepEqual(stepOf('write', write.onRead(record, TIMEOUT_MS / 2)).record.attempts, ['', 'me']);
  t.like(write.onWritten(WRITTEN, TIMEOUT_MS / 2), { do: 'execute', operationId: record.operation });
});

test('a refusal stays definite only if no other attempt is listed', (t) => {
  const first = newWrite();
  const { record } = stepOf('write', first.start(0));
  first.onWritten(WRITTEN, 1);
  const alone = stepOf('report', first.onExecuted(refusals.overloaded('busy'), 2));
  t.is(errorOf(alone.reply)?.code, 'OVERLOADED');
  t.deepEqual(alone.change(record).attempts, []);

  const { write, step } = afterFinding(recordOfOther(2_000));
  write.onWritten(WRITTEN, 3);
  const joined = stepOf('report', write.onExecuted(refusals.overloaded('busy'), 4));
  t.is(errorOf(joined.reply)?.code, 'OUTCOME_UNKNOWN');
  t.deepEqual(joined.change(stepOf('write', step).record).attempts, ['']);
});

test('the only attempt replaces an ID that is too old, and waits until the new ID is due', (t) => {
  const write = newWrite();
  write.start(0);
  write.onWritten(WRITTEN, 10);
  const { record } = stepOf('write', write.onExecuted(refusals.tooOld(NOW + 5), 20));
  t.like(record.operation, { time: NOW + 6 + 15_000, node: 'client' });
  t.like(write.onWritten(WRITTEN, 30), { do: 'execute', operationId: record.operation, delayMs: 5 });
});

test('an attempt that shares an ID that is too old withdraws, and never replaces it', (t) => {
  const { write } = afterFinding(recordOfOther(2_000));
  write.onWritten(WRITTEN, 3);
  const { record } = stepOf('write', write.onExecuted(refusals.tooOld(NOW), 4));
  t.deepEqual(record, { ...recordOfOther(2_000), attempts: [''] });
  stepOf('read', write.onWritten(WRITTEN, 5));
  t.is(errorOf(stepOf('finish', write.onRead(record, 2_004)).reply)?.code, 'OUTCOME_UNKNOWN');
});

test('a reply that the current phase does not await is an error', (t) => {
  const write = newWrite();
  write.start(0);
  t.throws(() => write.onExecuted(WRITTEN, 1), { message: 'the idempotent write is writing, not executing' });
});
