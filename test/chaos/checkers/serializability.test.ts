import test from 'ava';
import { check, renderVerdicts } from '../../../chaos/check.js';
import { parseHistory, serializeHistory, type HistoryEvent, type HistoryItem } from '../../../chaos/history.js';
import {
  call,
  cas,
  del,
  get,
  put,
  unknownPut,
  weakPut,
  withGuarantee,
  type Fields,
} from '../support/history-builders.js';

const OK = withGuarantee('linearizable');
const UNKNOWN: Fields = { type: 'unknown', code: 'OUTCOME_UNKNOWN' };
const REPLAY: Fields = { receipt: { guarantee: 'quorum', replayed: true } };
const FAILED: Fields = { ...OK, type: 'fail', code: 'CONDITION_FAILED', failedKey: 'k' };
const REFUSED: Fields = { ...FAILED, outOfBounds: true };
const KEEPING: Fields = { items: [{ key: 'k', value: '3', keepExpiry: true }] };
const NAMED: Fields = { op: 'order', named: true };
const RETRIED: Fields = { ...NAMED, retried: true };

/** Parses items such as `k=1@v1` (a value and its version), `k=2?v1` (a write with a check) and `k=-` (no value). */
function itemsOf(text: string): HistoryItem[] {
  return text.split(' ').map((item) => {
    const [, key, value, version, expect] = /^(\w+)(?:=([\w-]+))?(?:@(\w+))?(?:\?(\w+))?$/.exec(item)!;
    return { key: key!, value: value === '-' ? null : value, version, expect };
  });
}

/** A call lasts 9 ms, so calls that start in the same ten milliseconds overlap. */
function commit(at: number, items: string, end = OK, asked: Fields = {}): HistoryEvent[] {
  return call(`c${at}`, at, at + 9, 'commit', { key: '', items: itemsOf(items), ...asked }, end);
}

function snapshot(at: number, text: string, end = OK): HistoryEvent[] {
  const items = itemsOf(text);
  return call(
    `c${at}`,
    at,
    at + 9,
    'snapshot',
    { key: '', items: items.map(({ key }) => ({ key })) },
    { ...end, items },
  );
}

/** Adds 2 to k, with a maximum of 5. */
function add(at: number, result: number | Fields, asked: Fields = {}, expect?: string): HistoryEvent[] {
  const item = { key: 'k', by: 2, max: 5, expect };
  const end = typeof result === 'number' ? { ...OK, items: [{ ...item, value: `(${result})` }] } : result;
  return commit(at, 'k', end, { items: [item], ...asked });
}

/** Adds 2 to k if j is absent, and is refused. */
function refusedWithoutJ(at: number): HistoryEvent[] {
  return commit(at, 'k', REFUSED, { items: [...itemsOf('j?absent'), { key: 'k', by: 2, max: 5 }] });
}

function finalRead(at: number, value: string, version: string): HistoryEvent[] {
  return call('final', at, at + 1, 'get', { final: true }, { ...OK, value, version });
}

function resolve(at: number, applied: boolean): HistoryEvent[] {
  return call(`c${at}`, at, at + 9, 'resolve', { key: '', op: 'order' }, { ...REPLAY, applied });
}

const [OLD, NEW, WRITE] = ['j=1@v1 k=1@v1', 'j=2@v2 k=2@v2', 'j=2 k=2'];
const START = [commit(0, 'j=1 k=1'), snapshot(10, OLD)];
const TWO_TRIES = [commit(20, 'j=2', UNKNOWN, RETRIED), commit(30, 'k=2', UNKNOWN, RETRIED)];
const checked = (calls: HistoryEvent[][], budget?: number): ReturnType<typeof check> =>
  check(parseHistory(serializeHistory([...START, ...calls].flat())), { budget });

const VALID = {
  'concurrent increments up to their bound': [add(20, REFUSED), add(21, 5), add(22, 3), finalRead(40, '5', 'v3')],
  'an increment refused while the other checks hold': [commit(20, 'j=- k=5'), refusedWithoutJ(21)],
  'an increment and its replay': [add(20, 3, NAMED), add(30, REPLAY, NAMED), snapshot(40, 'k=3@v2')],
  'increments that report no sums': [add(20, OK), add(30, OK), finalRead(40, '5', 'v3')],
  'a sum that an unknown increment explains': [add(20, UNKNOWN), add(30, 5)],
  'a failed check of an incremented key': [add(20, FAILED, {}, 'absent')],
  'an expiry that is kept from a write that began later': [
    commit(20, 'k', OK, KEEPING),
    commit(21, 'k', OK, { items: [{ key: 'k', value: '2', ttlMs: 25 }] }),
    snapshot(40, 'k=3@v3'),
    snapshot(50, 'k=-'),
  ],
  'snapshots on both sides of a concurrent commit': [commit(20, WRITE), snapshot(21, NEW), snapshot(22, OLD)],
  'a value that returns with a new version': [
    put('p', 20, 21, '2', 'v2'),
    commit(30, 'k=1?v2'),
    get('p', 40, 41, '1', 'v3'),
  ],
  'a delete between two reads of one process': [get('p', 20, 21, '1', 'v1'), commit(30, 'k=-'), get('p', 40, 41, null)],
  'an unknown commit that applies late': [commit(20, WRITE, UNKNOWN), snapshot(30, OLD), snapshot(40, NEW)],
  'a failed check that an unknown commit explains': [commit(20, WRITE, UNKNOWN), commit(30, 'k=3?v1', FAILED)],
  'a replay after the key has changed again': [
    commit(20, 'k=2?v1', UNKNOWN, NAMED),
    cas('p', 30, 31, '3', 'v2', 'v3'),
    commit(40, 'k=2?v1', REPLAY, NAMED),
    snapshot(50, 'k=3@v3'),
  ],
  'a replayed failure of a check that would now hold': [
    commit(20, 'k=2?absent', UNKNOWN, NAMED),
    del('p', 30, 31, 'v2'),
    commit(40, 'k=2?absent', FAILED, NAMED),
  ],
  'a retry with other writes after a failed check': [
    commit(20, 'k=3?absent', FAILED, RETRIED),
    commit(30, WRITE, OK, RETRIED),
    snapshot(40, NEW),
  ],
  'a replay of one of two unknown attempts': [
    ...TWO_TRIES,
    commit(40, 'k=9', REPLAY, RETRIED),
    snapshot(50, 'j=1@v1 k=2@v2'),
  ],
  'a value that expires': [
    commit(20, 'k', OK, { items: [{ key: 'k', value: '2', ttlMs: 5 }] }),
    snapshot(30, 'k=2@v2'),
    snapshot(40, 'k=-'),
  ],
  'a fractured read of a key with an LWW write': [
    weakPut('p', 20, 21, '7', 'v7'),
    commit(30, WRITE),
    snapshot(40, 'j=2@v2 k=1@v1'),
  ],
};

const INVALID = {
  'two increments with one sum': [add(20, 3), add(21, 3)],
  'a lost increment without a sum': [add(20, OK), add(30, OK), finalRead(40, '3', 'v3')],
  'an increment that a replay adds again': [add(20, UNKNOWN, NAMED), add(30, REPLAY, NAMED), snapshot(40, 'k=5@v3')],
  'a wrong sum that arrives after a replay': [add(20, REPLAY, NAMED), add(21, 4, NAMED)],
  'increments beyond their bound': [add(20, OK), add(30, OK), add(40, OK)],
  'an increment refused within its bounds': [add(20, REFUSED)],
  'an increment refused although its check fails': [add(20, 3), add(30, 5), add(40, REFUSED, {}, 'v1')],
  'an increment refused before another check held': [commit(20, 'j=2 k=5'), commit(30, 'j=- k=0'), refusedWithoutJ(31)],
  'a repeat refused after its own commit': [add(20, 3), add(30, 5, RETRIED), add(40, REFUSED, RETRIED)],
  'a kept expiry that no write has set': [commit(20, 'k', OK, KEEPING), snapshot(30, 'k=-')],
  'a fractured read': [commit(20, WRITE), snapshot(21, 'j=2@v2 k=1@v1')],
  'a fractured read by two calls': [commit(20, WRITE, UNKNOWN), snapshot(30, 'j=2@v2'), get('p', 40, 41, '1', 'v1')],
  'a fractured read beside an unanswered put': [
    unknownPut('p', 20, '7'),
    commit(30, WRITE),
    snapshot(31, 'j=2@v2 k=1@v1'),
  ],
  'write skew': [commit(20, 'j=0?v1 k?v1'), commit(21, 'j?v1 k=0?v1')],
  'a long fork': [commit(20, 'j=2'), commit(21, 'k=2'), snapshot(22, 'j=2@v2 k=1@v1'), snapshot(23, 'j=1@v1 k=2@v2')],
  'a lost update': [commit(20, 'k=2?v1'), commit(21, 'k=3?v1')],
  'a lost compare-and-set': [commit(20, 'k=2?v1'), cas('p', 21, 22, '3', 'v1', 'v3')],
  'an aborted read': [commit(20, 'j=2 k=2?absent', FAILED), snapshot(30, NEW)],
  'a stale snapshot': [commit(20, WRITE), snapshot(30, OLD)],
  'a stale version of a repeated value': [commit(20, 'j=1 k=1'), snapshot(30, OLD)],
  'a stale get after a put': [put('p', 20, 21, '2', 'v2'), get('q', 30, 31, '1', 'v1')],
  'a stale tombstone': [del('p', 20, 21, 'v2'), commit(30, 'k=-'), get('q', 40, 41, null, 'v2')],
  'a value that disappears without a TTL': [snapshot(20, 'k=-')],
  'a check that fails without a cause': [commit(20, 'k=2?v1', FAILED)],
  'a retry that applies again': [
    commit(20, WRITE, UNKNOWN, NAMED),
    snapshot(30, NEW),
    commit(40, WRITE, OK, NAMED),
    snapshot(50, 'j=2@v3 k=2@v3'),
  ],
  'two acknowledged attempts with one opId': [commit(20, 'j=2', OK, RETRIED), commit(30, 'k=2', OK, RETRIED)],
  'two applied attempts with one opId': [...TWO_TRIES, snapshot(40, NEW)],
  'a replay of neither of two attempts': [...TWO_TRIES, commit(40, 'k=9', REPLAY, RETRIED), snapshot(50, OLD)],
  'a replay without an effect': [
    commit(20, WRITE, UNKNOWN, NAMED),
    commit(30, WRITE, REPLAY, NAMED),
    snapshot(40, OLD),
  ],
  'no effect after "applied"': [commit(20, WRITE, UNKNOWN, NAMED), resolve(30, true), snapshot(40, OLD)],
  'an effect after "notApplied"': [
    commit(20, WRITE, { ...UNKNOWN, op: 'order' }),
    resolve(30, false),
    snapshot(40, NEW),
  ],
  'a commit after "notApplied"': [resolve(20, false), commit(30, WRITE, OK, NAMED)],
  '"applied" after a definite failure': [commit(20, WRITE, { type: 'fail' }, NAMED), resolve(30, true)],
  'a lost write beside a key with an LWW write': [
    weakPut('p', 20, 21, '7', 'v7'),
    commit(30, WRITE, withGuarantee('quorum')),
    snapshot(40, 'j=1@v1'),
  ],
};

for (const [name, calls] of Object.entries(VALID)) {
  test(`every checker accepts ${name}`, (t) => {
    const result = checked(calls);
    t.is(result.verdict, 'valid', renderVerdicts(result));
  });
}

for (const [name, calls] of Object.entries(INVALID)) {
  test(`the serializability checker rejects ${name}`, (t) => {
    t.like(checked(calls).verdicts[1], { checker: 'serializability', verdict: 'invalid' });
  });
}

test('a violation names the key and the calls that conflict', (t) => {
  t.regex(
    renderVerdicts(checked(INVALID['a stale snapshot'])),
    /key "j": no serial order includes c20 commit \{"j" = "2", "k" = "2"\}.* c30 snapshot \{"j" = "1" \(v1\)/,
  );
});

test('a key with an LWW write must still be linearizable', (t) => {
  const calls = [weakPut('p', 20, 21, '7', 'v7'), put('p', 30, 31, '2', 'v2'), get('q', 40, 41, '1', 'v1')];
  t.like(checked(calls).verdicts[0], { checker: 'linearizability', verdict: 'invalid' });
});

test('even an eventual read must not return an aborted write', (t) => {
  const calls = [commit(20, 'k=2?absent', FAILED), get('p', 30, 31, '2', 'v2', withGuarantee('eventual'))];
  t.regex(renderVerdicts(checked(calls)), /definite-failures +invalid/);
});

test('the verdict is undecided when the budget runs out', (t) => {
  const calls = [...[20, 21, 22, 23, 24, 25].map((at) => commit(at, `j=${at} k=${at}`)), snapshot(40, 'k=-')];
  t.like(checked(calls, 10).verdicts[1], { verdict: 'undecided', undecidedKeys: ['j', 'k'] });
  t.like(checked(calls).verdicts[1], { verdict: 'invalid' });
});

test('malformed transactions are refused', (t) => {
  const refuses = (fields: object, message: RegExp): unknown =>
    t.throws(() => parseHistory(JSON.stringify({ ...START[0]![0], ...fields })), { message });
  refuses({ items: undefined }, /"items" is missing/);
  refuses({ items: [null] }, /"items" must be a list of objects/);
  refuses({ items: [{}] }, /"items\[0\].key" is missing/);
  refuses({ items: [{ key: 'k', value: 1 }] }, /"items\[0\].value" must be a string or null/);
  refuses({ items: itemsOf('k=1 k=2') }, /lists a key twice/);
  refuses({ items: [{ key: 'k', min: 0 }] }, /need "by"/);
  refuses({ kind: 'put' }, /only a commit or a snapshot/);
  refuses({ kind: 'snapshot', type: 'ok', items: [{ key: 'k' }] }, /"items\[0\].value" is missing/);
});

test('a snapshot of a key with an LWW write must be linearizable if only its policy weakened the receipt', (t) => {
  const verdictOf = (afterLatencyWrite: boolean): string | undefined => {
    const end: Fields = { receipt: { guarantee: 'quorum', policy: 'PC/EL', afterLatencyWrite } };
    const calls = [weakPut('p', 20, 21, '7', 'v7'), put('p', 30, 31, '2', 'v2'), snapshot(40, 'k=1@v1', end)];
    return checked(calls).verdicts[0]?.verdict;
  };
  t.is(verdictOf(false), 'invalid');
  t.is(verdictOf(true), 'valid');
});
