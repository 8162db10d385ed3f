/** A batch resolves only if every entry has succeeded, and its error is true of the batch as a whole. */
import { inspect } from 'node:util';
import test from 'ava';
import { pairOperations } from '../../../chaos/checkers/operation.js';
import { recordHistory } from '../../../chaos/record-history.js';
import type { Entry } from '../../../src/client/calls/batch.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { fc } from '../../property-testing.js';
import { connected, fails, goodReply, settled } from '../client-fixture.js';
import { errorReply } from '../fake-cluster.js';

/** What the cluster answers for a key that starts with the name. */
const FAILURES = {
  busy: errorReply('UNAVAILABLE', { definite: true, retryable: true }),
  denied: errorReply('PERMISSION_DENIED', { definite: true, retryable: false }),
  changed: errorReply('CONDITION_FAILED', { definite: true, retryable: false }),
  unknown: errorReply('OUTCOME_UNKNOWN', { definite: false, retryable: true }),
  weak: errorReply('LEVEL_NOT_MET', { definite: false, retryable: false }),
};
type Outcome = keyof typeof FAILURES | 'good';
type Call = 'getMany' | 'deleteMany' | 'putMany' | 'putMany with opIds';

async function run(call: Call, outcomes: readonly Outcome[], allSettled?: boolean): Promise<Entry<unknown>[]> {
  const here = await connected({ breaker: false, retryBudget: false, timeoutMs: 5_000 });
  here.cluster.script = (node, request) =>
    Object.entries(FAILURES).find(([name]) => 'key' in request && request.key.startsWith(name))?.[1] ??
    goodReply(node, request);
  const keys = outcomes.map((outcome, index) => `${outcome}/${index}`);
  const rows = keys.map((key) => ({ key, value: 1, opId: call === 'putMany' ? undefined : key }));
  if (call === 'getMany') return settled(here, here.client.getMany(keys, { allSettled }));
  if (call === 'deleteMany') return settled(here, here.client.deleteMany(keys, { allSettled }));
  return settled(here, here.client.putMany(rows, { allSettled }));
}

function summaryOf(entries: readonly Entry<unknown>[]): string[] {
  return entries.map(({ key, error }) => `${key} ${error?.code}`);
}

const batches = fc.constantFrom<Call>('getMany', 'deleteMany', 'putMany', 'putMany with opIds').chain((call) => {
  const ofWrites = call === 'getMany' ? [] : (['changed', 'unknown', 'weak'] as const);
  const outcome = fc.constantFrom<Outcome>('good', 'busy', 'denied', ...ofWrites);
  return fc.tuple(fc.constant(call), fc.array(outcome, { maxLength: 4 }));
});

test('a batch rejects if any entry fails, and its error holds for the whole batch', async (t) => {
  const property = fc.property(batches, async ([call, outcomes]) => {
    const only = (...allowed: Outcome[]): boolean => outcomes.every((outcome) => allowed.includes(outcome));
    const entries = await run(call, outcomes, true);
    const ended = await run(call, outcomes).catch((error: unknown) => error as FulcrumError);
    t.is(ended instanceof FulcrumError, !only('good'));
    t.deepEqual(summaryOf(ended instanceof FulcrumError ? ended.entries! : ended), summaryOf(entries));
    if (!(ended instanceof FulcrumError)) return;
    t.is(ended.definite, call === 'getMany' || only('busy', 'denied', 'changed'));
    const isIdempotent = call === 'getMany' || call === 'putMany with opIds';
    t.is(ended.retryable, isIdempotent ? only('good', 'busy', 'unknown') : only('busy'));
    t.true(entries.some(({ error }) => error?.code === ended.code));
    t.is(ended.code === 'OUTCOME_UNKNOWN', outcomes.includes('unknown'));
    t.is(ended.code === 'LEVEL_NOT_MET', only('good', 'weak'));
    if (ended.code === 'CONDITION_FAILED') t.true(only('good', 'weak', 'changed'));
    const failedCount = outcomes.filter((outcome) => outcome !== 'good').length;
    t.true(ended.message.includes(`failed for ${failedCount} of ${outcomes.length} entries`), ended.message);
  });
  await fc.assert(property, { numRuns: 150 });
});

test('the message has the counts, the effect and one cause, and a log omits the entries', async (t) => {
  const error = await fails(t, run('putMany', ['good', 'busy', 'unknown', 'busy', 'weak']), 'OUTCOME_UNKNOWN');
  t.regex(error.message, /^putMany failed for 4 of 5 entries \(2 UNAVAILABLE, 1 OUTCOME_UNKNOWN, 1 LEVEL_NOT_MET\)/);
  t.regex(error.message, /2 were applied, and 1 may have been\. .* entry 2 \("unknown\/2"\): ./);
  t.is(error.cause, error.entries![2]!.error);
  t.notRegex(inspect(error, { depth: 9 }) + JSON.stringify(error), /good\/0/);
});

test("an aborted batch has the signal's reason as its cause", async (t) => {
  const { client } = await connected();
  const error = await fails(t, client.deleteMany([1n as never, 'a'], { signal: AbortSignal.abort('why') }), 'ABORTED');
  t.like(error, { cause: 'why', definite: true, retryable: false });
});

test('a batch of a closed client rejects, and allSettled must be a boolean', async (t) => {
  const { client } = await connected();
  await fails(t, client.getMany([], { allSettled: 'yes' as never }), 'INVALID_ARGUMENT');
  await client.close();
  t.is((await fails(t, client.putMany([{ key: 'a', value: 1 }]), 'UNAVAILABLE')).entries?.length, 1);
});

test('a history records the outcome of each entry of a rejected batch', async (t) => {
  const here = await connected();
  here.cluster.script = goodReply;
  const recorded = recordHistory(here.client);
  await fails(t, settled(here, recorded.deleteMany(['a', ''])), 'INVALID_ARGUMENT');
  t.like(pairOperations(recorded.history), [{ outcome: 'ok' }, { outcome: 'fail' }]);
});
