import test from 'ava';
import { ACCOUNTS, checkTotals } from '../../chaos/bank/accounts.js';
import { awaitRelease } from '../../chaos/bank/locks.js';
import type { HistoryEvent } from '../../chaos/history.js';
import type { InspectReport } from '../../src/ports/inspect.js';
import { call, operationsOf } from './support/history-builders.js';

function snapshot(keys: readonly string[], ...values: string[]): HistoryEvent[] {
  return call(
    'c',
    0,
    1,
    'snapshot',
    { key: '' },
    { items: keys.map((key, at) => ({ key, value: values[at] ?? null })) },
  );
}

test('only a snapshot of all accounts must have the opening total', (t) => {
  t.like(checkTotals(operationsOf(snapshot(ACCOUNTS, '(93)', '(107)'))), { verdict: 'valid', checkedOperations: 1 });
  t.is(checkTotals(operationsOf(snapshot(ACCOUNTS.slice(0, 2), '(93)'))).checkedOperations, 0);
  t.regex(checkTotals(operationsOf(snapshot(ACCOUNTS, '(93)'))).violations[0]!.explanation, /993 instead of 1000/);
});

test('the final reads must have the opening total', (t) => {
  const finals = ACCOUNTS.map((key) => call(key, 0, 1, 'get', { key, final: true }, { value: '(101)' }));
  t.regex(checkTotals(operationsOf(...finals)).violations[0]!.explanation, /1010 instead of 1000 in the final reads/);
});

/** A node that reports a lock in its first reply only. */
function lockedOnce(node: string): { inspect(): Promise<InspectReport> } {
  const locks: InspectReport['lock'][] = ['put'];
  const replicas = [{ node: 'n1', address: '', isLearner: false }];
  return { inspect: () => Promise.resolve({ node, replicas, copy: null, lock: locks.pop() }) };
}

test('a lock is a violation only if a replica still holds it at the deadline', async (t) => {
  t.is((await awaitRelease([lockedOnce('n1')], ['k'], 60_000)).verdict, 'valid');
  t.is((await awaitRelease([lockedOnce('n2')], ['k'], 0)).verdict, 'valid');
  t.like(await awaitRelease([lockedOnce('n1')], ['k'], 0), { verdict: 'invalid', violations: [{ key: 'k' }] });
});

test('the lock check is undecided if a node does not answer', async (t) => {
  t.is((await awaitRelease([{ inspect: () => Promise.reject(new Error('down')) }], ['k'], 0)).verdict, 'undecided');
});
