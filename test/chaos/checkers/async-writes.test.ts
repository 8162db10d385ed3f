import test from 'ava';
import { check, renderVerdicts, type CheckOptions } from '../../../chaos/check.js';
import type { HistoryEvent } from '../../../chaos/history.js';
import { call, get, increment, put, refused, withGuarantee, type Fields } from '../support/history-builders.js';

type Calls = HistoryEvent[][];

const OK = withGuarantee('linearizable');
const AT_ONE = { guarantee: 'eventual', level: 'ONE', coordinator: 'n1' } as const;
const NAMED: Fields = { by: 1, op: 'order', named: true };
const LIMITS = { clockSkewMs: 10, windowSize: 2 };

function putAtOne(at: number, value: string): HistoryEvent[] {
  return call(`c${at}`, at, at + 1, 'put', { value }, { receipt: AT_ONE });
}

function deleteAtOne(at: number): HistoryEvent[] {
  return call(`c${at}`, at, at + 1, 'delete', {}, { receipt: AT_ONE });
}

/** Writes 2 to j and k. */
function commit(at: number): HistoryEvent[] {
  const items = ['j', 'k'].map((key) => ({ key, value: '2' }));
  return call(`c${at}`, at, at + 1, 'commit', { key: '', items }, OK);
}

function snapshot(at: number, j: string | null, k: string | null): HistoryEvent[] {
  const items = Object.entries({ j, k }).map(([key, value]) => ({ key, value }));
  return call(`c${at}`, at, at + 1, 'snapshot', { key: '', items }, { ...OK, items });
}

function finalRead(value: string | null, version?: string): HistoryEvent[] {
  return call('final', 90_000, 90_001, 'get', { final: true }, { ...OK, value, version });
}

function failedCreate(at: number): HistoryEvent[] {
  return refused(`c${at}`, at, at + 1, `created at ${at}`, 'absent', 'v0');
}

function rejecting(calls: Calls, options: CheckOptions = {}): string[] {
  const { verdicts } = check(calls.flat(), { replicas: 3, asyncWrites: LIMITS, ...options });
  return verdicts.filter(({ verdict }) => verdict !== 'valid').map(({ checker }) => checker);
}

const OLD = put('p', 0, 1, 'old', 'v0');
const LOST = [OLD, putAtOne(20, '100'), finalRead('old', 'v0')];

const VALID: Record<string, Calls> = {
  'is applied late': [OLD, putAtOne(20, '100'), get('p', 50, 51, 'old', 'v0'), finalRead('100', 'v1')],
  'is superseded by a later put': [putAtOne(20, '100'), put('p', 40, 41, '2', 'v2'), finalRead('2', 'v2')],
  'is superseded by a put within the skew': [put('p', 10, 11, '2', 'v2'), putAtOne(20, '100'), finalRead('2', 'v2')],
  'undoes a put within the skew': [putAtOne(20, '100'), put('p', 30, 31, '2', 'v2'), finalRead('100', 'v1')],
  'resets a counter before an increment': [putAtOne(20, '100'), increment('p', 40, { by: 1 }, 101, 'v2')],
  'follows a concurrent commit': [putAtOne(20, '100'), commit(25), snapshot(50, '2', '100')],
  'is superseded by a commit': [putAtOne(20, '100'), commit(40), snapshot(50, '2', '2')],
  'is superseded between two attempts with one opId': [
    putAtOne(20, '100'),
    increment('p', 40, NAMED, 1, 'v2'),
    increment('p', 50, NAMED, 1, 'v2'),
  ],
  'is lost after a window of failed calls': [...LOST, failedCreate(40), failedCreate(50)],
  'is lost after a failed call 30 s later': [...LOST, failedCreate(40_000)],
  'is lost to the expiry of the older value': [
    call('p', 0, 1, 'put', { value: 'old', ttlMs: 30 }, { ...OK, version: 'v0' }),
    putAtOne(20, '100'),
    finalRead(null),
  ],
};

/** Each history with the checker that must reject it. A last-writer-wins write may do all of this. */
const INVALID: Record<string, readonly [checker: string, ...Calls]> = {
  'undoes a later put': [
    'serializability',
    putAtOne(20, '100'),
    put('p', 40, 41, '2', 'v2'),
    get('p', 50, 51, '100', 'v1'),
  ],
  'deletes a later put': [
    'serializability',
    deleteAtOne(20),
    put('p', 40, 41, '2', 'v2'),
    get('p', 50, 51, null, 'v1'),
  ],
  'undoes a later write at ONE': [
    'serializability',
    putAtOne(20, '100'),
    putAtOne(40, '200'),
    get('p', 50, 51, '200', 'v2'),
    get('p', 60, 61, '100', 'v1'),
  ],
  'resets a counter after a later increment': [
    'serializability',
    putAtOne(20, '100'),
    increment('p', 40, { by: 1 }, 1, 'v2'),
    increment('p', 50, { by: 1 }, 101, 'v3'),
  ],
  'undoes half of a later commit': ['serializability', putAtOne(20, '100'), commit(40), snapshot(50, '2', '100')],
  'tears a commit without being read': ['serializability', putAtOne(20, '100'), commit(20.5), snapshot(50, '2', null)],
  'hides a repeated opId behind a weak receipt': [
    'receipts',
    increment('p', 10, NAMED, 1, 'v1'),
    putAtOne(20, '1'),
    call('p', 40, 41, 'put', NAMED, withGuarantee('quorum', { value: '(1)' })),
  ],
  'weakens the receipt of a read': [
    'receipts',
    putAtOne(20, '100'),
    get('p', 40, 41, '100', 'v1', withGuarantee('quorum')),
  ],
  'is lost without a cause': ['lost-writes', ...LOST],
  'is erased by a failed create': ['lost-writes', ...LOST, failedCreate(40)],
  'is lost to an earlier write at ONE': [
    'lost-writes',
    putAtOne(20, '100'),
    putAtOne(40, '200'),
    finalRead('100', 'v1'),
  ],
};

for (const [name, calls] of Object.entries(VALID))
  test(`every checker accepts an asynchronous write that ${name}`, (t) => {
    t.deepEqual(rejecting(calls), []);
  });

for (const [name, [checker, ...calls]] of Object.entries(INVALID))
  test(`the ${checker} checker rejects a write at ONE that ${name}, only under PC/EC`, (t) => {
    t.true(rejecting(calls).includes(checker));
    t.deepEqual(rejecting(calls, { asyncWrites: undefined }), []);
  });

test('an increment with an opId must not add again after an asynchronous write', (t) => {
  const calls = [increment('p', 10, NAMED, 1, 'v1'), putAtOne(20, '100'), increment('p', 40, NAMED, 101, 'v3')];
  t.true(rejecting(calls).includes('effect-once'));
});

test('an asynchronous write may be lost if its own node failed, or the conflict ledger lists it', (t) => {
  t.deepEqual(rejecting(LOST, { asyncWrites: { ...LIMITS, failedNodes: ['n1'] } }), []);
  t.deepEqual(rejecting(LOST, { asyncWrites: { ...LIMITS, failedNodes: ['n2'] } }), ['lost-writes']);
  t.deepEqual(rejecting(LOST, { discarded: [{ key: 'k', version: 'v1' }] }), []);
});

test('an unknown clock skew waives the order of asynchronous writes, but not atomicity', (t) => {
  const asyncWrites = { clockSkewMs: Infinity };
  t.deepEqual(rejecting([putAtOne(20, '100'), commit(40), snapshot(50, '2', '100')], { asyncWrites }), []);
  t.true(
    rejecting([putAtOne(20, '100'), commit(40), snapshot(50, '2', null)], { asyncWrites }).includes('serializability'),
  );
});

test('a violation names the write at ONE and the rule', (t) => {
  const [, ...calls] = INVALID['undoes a later put']!;
  const text = renderVerdicts(check(calls.flat(), { asyncWrites: LIMITS }));
  t.regex(text, /c20 put "100" eventual.*the key is "2".*a write at ONE must not undo a later write/);
});
