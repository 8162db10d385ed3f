/** Tests the checking of increments, and that an unknown outcome explains no more than its operation could do. */
import test from 'ava';
import { check, renderVerdicts, type CheckResult } from '../../../chaos/check.js';
import { parseHistory, serializeHistory, type HistoryEvent } from '../../../chaos/history.js';
import {
  call,
  del,
  failedPut,
  get,
  increment,
  put,
  unknownIncrement,
  unknownPut,
  weakPut,
  withGuarantee,
  type Fields,
} from '../support/history-builders.js';

type Calls = readonly HistoryEvent[][];

const checked = (calls: Calls): CheckResult => check(parseHistory(serializeHistory(calls.flat())), { replicas: 3 });
const objectors = (calls: Calls): string[] =>
  checked(calls).verdicts.flatMap(({ checker, verdict }) => (verdict === 'invalid' ? [checker] : []));

const FAILED_PUT_IS_READ = (value: string): Calls => [failedPut('a', 1, 2, value), get('a', 3, 4, value, 'v1')];
const OLD_VALUE_RETURNS = (value: string): Calls => [
  put('a', 1, 2, value, 'v1'),
  put('a', 3, 4, '(20)', 'v2'),
  get('b', 5, 6, value, 'v3'),
];

for (const [what, asked, value] of [
  ['text', { by: 1 }, 'x'],
  ['a number', { by: 1 }, '(7)'],
  ['text, if the amount was not recorded', {}, 'x'],
] as const) {
  const unknown = unknownIncrement('u', 0, asked);
  test(`an unknown increment does not explain the read of a failed put of ${what}`, (t) => {
    t.deepEqual(objectors([unknown, ...FAILED_PUT_IS_READ(value)]), ['linearizability', 'definite-failures']);
  });
  test(`an unknown increment does not explain the return of an overwritten value that is ${what}`, (t) => {
    t.deepEqual(objectors([unknown, ...OLD_VALUE_RETURNS(value)]), ['linearizability', 'lost-writes', 'effect-once']);
  });
}

const FIVE = put('a', 0, 1, '(5)', 'v1');
const FINAL = withGuarantee('eventual', { final: true });
const read = (at: number, sum: number | null, version?: string, more: Fields = {}): HistoryEvent[] =>
  get('r', at, at + 1, sum === null ? null : `(${sum})`, version, more);
const refusal = (at: number, asked: Fields): HistoryEvent[] =>
  call('a', at, at + 1, 'put', asked, withGuarantee('linearizable', { type: 'fail', code: 'CONDITION_FAILED' }));
const unknown = (by: number | undefined, more: Fields = {}): HistoryEvent[] =>
  unknownIncrement(`u${by}`, 2, { by, ...more });
const ONCE = { by: 1, op: 'once', named: true };

/** Each case has the calls that both histories share, the rest of the valid one, and the rest of the invalid one. */
const PAIRS: Record<string, readonly [shared: Calls, valid: Calls, invalid: Calls]> = {
  'a sum': [[FIVE], [increment('a', 2, { by: -2 }, 3, 'v2')], [increment('a', 2, { by: -2 }, 4, 'v2')]],
  'a deleted key, which counts as 0': [
    [FIVE, del('a', 2, 3, 't1')],
    [increment('a', 4, { by: 2 }, 2, 'v2')],
    [increment('a', 4, { by: 2 }, 7, 'v2')],
  ],
  'concurrent increments': [
    [FIVE, increment('b', 2, { by: 1 }, 6, 'v2')],
    [increment('c', 2, { by: 1 }, 7, 'v3')],
    [increment('c', 2, { by: 1 }, 6, 'v3')],
  ],
  'a read of a sum': [[FIVE, increment('a', 2, { by: 1 }, 6, 'v2')], [read(4, 6, 'v2')], [read(4, 7, 'v2')]],
  'digits in a string': [
    [increment('a', 2, { by: 1 }, 6, 'v2'), get('a', 4, 5, '6', 'v2')],
    [put('a', 0, 1, '5', 'v1')],
    [put('a', 0, 1, '05', 'v1')],
  ],
  'a sum at the bound': [
    [FIVE],
    [increment('a', 2, { by: 1, max: 6 }, 6, 'v2')],
    [increment('a', 2, { by: 1, max: 5 }, 6, 'v2')],
  ],
  'a refusal': [[FIVE], [refusal(2, { by: -6, min: 0 })], [refusal(2, { by: -5, min: 0 })]],
  'the effect of a refusal': [[FIVE, refusal(2, { by: 1, max: 5 })], [read(4, 5, 'v1')], [read(4, 6, 'v2')]],
  'an expiry that increments inherit': [
    [increment('a', 2, { by: 1 }, 6, 'v2'), increment('a', 4, { by: 1 }, 1, 'v3')],
    [put('a', 0, 1, '(5)', 'v1', { ttlMs: 1 })],
    [FIVE],
  ],
  'a TTL, which only a new counter gets': [
    [increment('a', 2, { by: 1, ttlMs: 1 }, 1, 'v2'), read(4, null)],
    [],
    [put('a', 0, 1, '(0)', 'v1')],
  ],
  'an unknown put with a TTL, which explains one expiry': [
    [call('u', 0, 0, 'put', { value: '(0)', ttlMs: 1 }, null), increment('a', 2, { by: 1 }, 1, 'v1'), read(4, null)],
    [increment('a', 6, { by: 1 }, 1, 'v2')],
    [increment('a', 6, { by: 1 }, 1, 'v2'), read(8, null)],
  ],
  'a replay after another increment': [
    [FIVE, increment('r', 2, ONCE, 6, 'v2'), increment('r', 4, { by: 1 }, 7, 'v3')],
    [increment('r', 6, ONCE, 6, 'v2'), read(8, 7, 'v3')],
    [increment('r', 6, ONCE, 8, 'v4'), read(8, 8, 'v4')],
  ],
  'the sum of a replay with a weaker receipt': [
    [FIVE, increment('a', 2, ONCE, 6, 'v2')],
    [call('a', 4, 5, 'put', ONCE, withGuarantee('quorum', { value: '(6)' }))],
    [call('a', 4, 5, 'put', ONCE, withGuarantee('quorum', { value: '(7)' }))],
  ],
  'an unknown attempt and its replay, which add once': [
    [FIVE, unknown(1, ONCE), increment('r', 4, { by: 1 }, 7, 'v3'), increment('r', 6, ONCE, 6, 'v2')],
    [read(8, 7, 'v3')],
    [read(8, 8, 'v4')],
  ],
  'the sum of an unknown increment': [[FIVE, unknown(2)], [read(4, 7, 'v2')], [read(4, 6, 'v2')]],
  'the bound of an unknown increment': [[FIVE, read(4, 7, 'v2')], [unknown(2, { max: 7 })], [unknown(2, { max: 6 })]],
  'a second version from one unknown increment': [
    [FIVE, unknown(1), read(4, 6, 'v2')],
    [read(6, 6, 'v2')],
    [read(6, 7, 'v3')],
  ],
  'a second version from one unknown increment without an amount': [
    [FIVE, unknown(undefined), read(4, 9, 'v2')],
    [read(6, 9, 'v2')],
    [read(6, 10, 'v3')],
  ],
  'an increment without an amount, which needs an integer': [
    [unknown(undefined), read(4, 9, 'v2')],
    [FIVE],
    [put('a', 0, 1, 'x', 'v1')],
  ],
  'several unknown writes that nobody read': [
    [FIVE, unknownPut('u', 2, '(100)'), unknown(2), unknown(-10)],
    [increment('a', 4, { by: 1 }, 93, 'v2')],
    [increment('a', 4, { by: 1 }, 95, 'v2')],
  ],
  'an increment of a last-writer-wins write': [
    [weakPut('a', 0, 1, '(5)', 'v1')],
    [call('a', 2, 3, 'put', { by: 1 }, withGuarantee('quorum', { value: '(6)' })), read(4, 6, 'v2')],
    [call('a', 2, 3, 'put', { by: 1 }, withGuarantee('quorum', { value: '(8)' })), read(4, 8, 'v2')],
  ],
};

/** A commit that writes the key hands its calls to the serializability checker. */
const COMMIT = call(
  't',
  -2,
  -1,
  'commit',
  { key: '', items: [{ key: 'k', value: null }] },
  withGuarantee('linearizable'),
);

/** Reads that are not linearizable, so that no search judges them. */
const WEAK_PAIRS: typeof PAIRS = {
  'a final read of an unknown increment, which must add to the last write': [
    [FIVE, unknown(1), put('a', 4, 5, '(20)', 'v2')],
    [read(6, 21, 'v3', FINAL)],
    [read(6, 6, 'v3', FINAL)],
  ],
  'final reads of one unknown increment without an amount': [
    [FIVE, unknown(undefined), read(4, 9, 'v2', FINAL)],
    [read(6, 9, 'v2', FINAL)],
    [read(6, 10, 'v3', FINAL)],
  ],
  'an eventual read of the value of a failed put': [
    [FIVE, failedPut('a', 2, 3, '(7)'), read(4, 7, 'v2', withGuarantee('eventual'))],
    [unknown(2)],
    [unknown(1)],
  ],
  'an eventual read of a failed put that is sent again': [
    [FIVE, failedPut('a', 2, 3, 'x'), get('r', 4, 5, 'x', 'v2', withGuarantee('eventual'))],
    [unknownPut('u', 3, 'x')],
    [unknownPut('u', 6, 'x')],
  ],
  'a session that misses its write beside an unknown delete': [
    [
      put('a', 0, 1, 'x', 'v1', { session: 's' }),
      read(2, null, undefined, withGuarantee('eventual', { session: 's' })),
    ],
    [call('u', 2, 0, 'delete', {}, null)],
    [call('u', 4, 0, 'delete', {}, null)],
  ],
};

const cases = [
  ...Object.entries({ ...PAIRS, ...WEAK_PAIRS }),
  ...Object.entries(PAIRS).map(
    ([what, [shared, ...rest]]) => [`${what}, on the key of a transaction`, [[COMMIT, ...shared], ...rest]] as const,
  ),
];
for (const [what, [shared, valid, invalid]] of cases) {
  test(`${what}: the valid history is accepted and the other rejected`, (t) => {
    const accepted = checked([...shared, ...valid]);
    t.is(accepted.verdict, 'valid', renderVerdicts(accepted));
    t.is(checked([...shared, ...invalid]).verdict, 'invalid');
  });
}

const PA_EL: Fields = { receipt: { guarantee: 'linearizable', policy: 'PA/EL', level: 'QUORUM', acks: 2 } };
const BOTH = ['j', 'k'].map((key) => ({ key, value: '(1)' }));
const FRACTURED_READ = [
  call('t', 4, 5, 'commit', { key: '', items: BOTH }, PA_EL),
  call('t', 6, 7, 'snapshot', { key: '' }, { ...PA_EL, items: [BOTH[0]!, { key: 'k', value: null }] }),
];

test('only an unanswered write that may be last-writer-wins excuses a fractured read, and only a later one', (t) => {
  t.is(checked([...FRACTURED_READ, unknownPut('u', 2, 'x')]).verdict, 'valid');
  for (const other of [unknownPut('u', 8, 'x'), unknown(1), unknown(undefined)])
    t.true(objectors([...FRACTURED_READ, other]).includes('serializability'));
});

test('an increment may be linearizable under every policy', (t) => {
  for (const asked of [{ by: 1 }, {}])
    t.is(checked([call('a', 0, 1, 'put', asked, { ...PA_EL, version: 'v1' }), read(2, 1, 'v1')]).verdict, 'valid');
});

test('a replay from the idempotency record needs durable copies instead of acknowledgements', (t) => {
  const replay = (more: object): Calls => [
    increment('a', 0, ONCE, 1, 'v1'),
    call('a', 2, 3, 'put', ONCE, { version: 'v1', receipt: { ...PA_EL.receipt!, acks: 0, degraded: false, ...more } }),
  ];
  t.deepEqual(objectors(replay({ replayed: true, durableCopies: 2 })), []);
  t.deepEqual(objectors(replay({ replayed: true, durableCopies: 1 })), ['receipts']);
  t.deepEqual(objectors(replay({ replayed: false, durableCopies: 2 })), ['receipts']);
});

test('an unknown put explains only one of the versions that compare-and-sets replaced', (t) => {
  const swaps = [1, 2, 3, 4].map((n) =>
    call('a', 2 * n, 2 * n + 1, 'cas', { value: `x${n}`, expect: `u${n}` }, { ...PA_EL, version: `v${n}` }),
  );
  const unknowns = [1, 2, 3, 4].map((n) => unknownPut(`u${n}`, 0, `y${n}`));
  t.is(checked([...unknowns, ...swaps]).verdict, 'valid');
  t.is(checked([...unknowns.slice(1), ...swaps]).verdict, 'invalid');
});

test('a violation shows the amount, the bounds and the sum', (t) => {
  const result = checked([FIVE, increment('a', 2, { by: -2, min: 0 }, 4, 'v2')]);
  t.regex(renderVerdicts(result), /a increment by -2 min 0 → "\(4\)" \(v2\)/);
});
