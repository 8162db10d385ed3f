import test from 'ava';
import { check, renderVerdicts } from '../../chaos/check.js';
import { timelineHtml, timelineText } from '../../chaos/report/timeline.js';
import { runAllCheckers, inconclusiveRunReason } from '../../chaos/run/run-scenario.js';
import { atomicHistory } from './support/atomic-register.js';
import {
  call,
  failedPut,
  get,
  operationsOf,
  put,
  unknownPut,
  withGuarantee,
  weakPut,
} from './support/history-builders.js';

const stale = [
  ...put('a', 0, 1, 'x', 'v1'),
  ...put('<b>', 2, 3, 'y & z', 'v2'),
  ...unknownPut('u', 3.5, 'w'),
  ...get('c', 4, 5, 'x', 'v1'),
];

test('the checkers accept a session write that is acknowledged with one version and read with another under a PA policy', (t) => {
  const told = put('a', 0, 1, 'x', 'v1', { session: 's', ...withGuarantee('eventual') });
  const { verdict, ...result } = check([...told, ...get('b', 2, 3, 'x', 'v2', { final: true })]);
  t.is(verdict, 'valid', renderVerdicts({ verdict, ...result }));
  const promised = put('a', 0, 1, 'x', 'v1', { session: 's' });
  t.is(check([...promised, ...get('b', 2, 3, 'x', 'v2', { final: true })]).verdict, 'invalid');
});

test('a correct history passes every checker, and each checker checks some operations', (t) => {
  const load = {
    seed: 7,
    clients: 8,
    operations: 600,
    keys: 3,
    gets: 0.4,
    cas: 0.2,
    creates: 0.05,
    deletes: 0.1,
    unknown: 0.1,
    weak: 0.1,
  };
  const result = check(atomicHistory(load));
  t.is(result.verdict, 'valid', renderVerdicts(result));
  t.is(result.operations, 600);
  t.is(result.keys, 3);
  t.is(result.outcomes.ok + result.outcomes.fail + result.outcomes.unknown, 600);
  t.deepEqual(
    result.verdicts.filter(({ checkedOperations }) => checkedOperations === 0),
    [],
  );
});

test('one violation makes the result invalid, and the table shows the reason', (t) => {
  const result = check(stale);
  t.is(result.verdict, 'invalid');
  const table = renderVerdicts(result);
  t.regex(table, /linearizability +invalid +3 +1/);
  t.regex(table, /version-values +valid +3 +0/);
  t.regex(table, /lost-writes: key "k": .*lost/);
  t.regex(table, /4 operations on 1 keys: 3 ok, 0 failed, 1 unknown\. Verdict: invalid\./);
});

test('the verdict is undecided if the linearizability search for a key reaches its state limit', (t) => {
  const load = { seed: 1, clients: 12, operations: 300, versioned: false, gets: 0.3, cas: 0.2 };
  const result = check(atomicHistory(load), { budget: 20 });
  t.is(result.verdict, 'undecided');
  t.regex(renderVerdicts(result), /exceeded the search budget; the first is "k0"/);
});

test('the receipt checker runs only with the replicas option, and the convergence checker only with the dumps option', (t) => {
  const named = (options: object): string[] => check(stale, options).verdicts.map(({ checker }) => checker);
  t.false(named({}).includes('receipts') || named({}).includes('convergence'));
  t.true(named({ replicas: 3 }).includes('receipts'));
  t.true(named({ dumps: [] }).includes('convergence'));
});

const counterexample = check(stale).verdicts[0]!.violations[0]!.counterexample!;

test('the text timeline has one line per operation and marks the offending one', (t) => {
  const text = timelineText(counterexample);
  t.regex(text, /^key "k", beginning with any value\n/);
  t.regex(text, /^> c .*c get → "x" \(v1\)$/m);
  t.regex(text, /^\* <b> .*put "y & z" \(v2\)$/m);
});

test('the HTML timeline is self-contained, escapes user text, and has light and dark themes', (t) => {
  const page = timelineHtml(counterexample);
  t.false(/<script|https?:\/\/(?!www\.w3\.org\/2000\/svg)/.test(page));
  t.false(page.includes('<b>'));
  t.true(page.includes('&lt;b&gt; put &quot;y &amp; z&quot;'));
  t.regex(page, /prefers-color-scheme: dark/);
  t.is(page.match(/<rect /g)!.length, counterexample.operations.length);
  t.is(page.match(/<g class="offending">/g)!.length, 1);
});

const bareRead = call('a', 4, 5, 'get', {}, { value: 'x' });

for (const [what, calls, reason] of [
  ['no operations', [], /is empty/],
  ['only failures', [failedPut('a', 0, 1, 'x'), unknownPut('a', 2, 'y')], /No operation succeeded/],
  ['no receipts', [call('a', 0, 1, 'put', { value: 'y' }, {}), bareRead], /No read has a receipt/],
  ['receipts on writes only', [put('a', 0, 1, 'y', 'v1'), bareRead], /No read has a receipt/],
  [
    'only eventual results',
    [weakPut('a', 0, 1, 'y', 'v1'), get('a', 2, 3, 'x', 'v0', withGuarantee('eventual'))],
    /stale/,
  ],
] as const) {
  test(`a history with ${what} is undecided, and the result says why`, (t) => {
    for (const result of [check(calls.flat()), runAllCheckers(calls.flat(), 3)]) {
      t.is(result.verdict, 'undecided');
      t.regex(renderVerdicts(result), reason);
    }
  });
}

test('the verdict table does not show a checker as valid if it checked no operation', (t) => {
  const table = renderVerdicts(check([call('a', 0, 1, 'put', { value: 'y' }, {}), bareRead].flat()));
  t.regex(table, /linearizability +unchecked +0 +0/);
  t.notRegex(table, / valid +0 /);
});

test('a chaos run is conclusive only if a fault took effect, a write succeeded and a key was read after healing', (t) => {
  const pause = { title: 'pause n1', fromMs: 0, confirmedMs: 1, toMs: 2, problem: undefined };
  const write = put('a', 0, 1, 'x', 'v1');
  t.is(inconclusiveRunReason([pause], operationsOf(write)), undefined);
  t.regex(
    inconclusiveRunReason(
      [
        { ...pause, problem: 'not seen' },
        { ...pause, title: 'heal' },
      ],
      operationsOf(write),
    )!,
    /No fault/,
  );
  t.regex(inconclusiveRunReason([pause], operationsOf(get('a', 0, 1, null)))!, /No write/);
  t.regex(
    inconclusiveRunReason([pause], operationsOf(write, call('a', 2, 3, 'get', { final: true }, { type: 'fail' })))!,
    /No key/,
  );
});
