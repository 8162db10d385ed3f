import test from 'ava';
import { parseHistory, serializeHistory, type HistoryEvent } from '../../chaos/history.js';
import { pairOperations } from '../../chaos/checkers/operation.js';
import { FulcrumError } from '../../src/core/errors.js';
import { get, put, unknownPut } from './support/history-builders.js';

const written = [...put('c1', 0, 1, 'a', 'v1'), ...unknownPut('c2', 2, 'b'), ...get('c1', 3, 4, 'a', 'v1')];
const line = (event: object): string => JSON.stringify(event);
const sound = { type: 'invoke', process: 'c1', time: 1, key: 'k', kind: 'get' };

test('a history round-trips through serialization', (t) => {
  t.deepEqual(parseHistory(serializeHistory(written)), written);
});

test('a history may have blank lines and lack a final newline', (t) => {
  t.is(parseHistory(`\n${line(sound)}\n\n${line(sound)}`).length, 2);
});

const malformed: readonly (readonly [what: string, text: string, says: RegExp])[] = [
  ['text that is not JSON', '{"type":', /line 2.*not JSON/],
  ['a list', '[]', /line 2.*JSON object/],
  ['null', 'null', /line 2.*JSON object/],
  ['a missing field', line({ ...sound, key: undefined }), /line 2.*"key" is missing/],
  ['an unknown type', line({ ...sound, type: 'maybe' }), /line 2.*"type" must be one of invoke, ok/],
  ['an unknown kind', line({ ...sound, kind: 'incr' }), /line 2.*"kind" must be one of get/],
  ['a non-numeric time', line({ ...sound, time: '1' }), /line 2.*"time" must be a number/],
  ['an unknown field', line({ ...sound, colour: 'red' }), /line 2.*unknown field "colour"/],
  ['a field every object inherits', line({ ...sound, constructor: 1 }), /line 2.*unknown field "constructor"/],
  ['a non-string value', line({ ...sound, value: 3 }), /line 2.*"value" must be a string or null/],
  ['a fractional amount', line({ ...sound, kind: 'put', by: 0.5 }), /line 2.*"by" must be a whole number/],
  ['an amount on a read', line({ ...sound, by: 1 }), /line 2.*only a put can have "by"/],
  ['a bound without an amount', line({ ...sound, kind: 'put', min: 0 }), /line 2.*"min" and "max" need "by"/],
  ['a sum on an invocation', line({ ...sound, kind: 'put', by: 1, value: '1' }), /line 2.*"value" on the "ok" event/],
  ['a receipt without a guarantee', line({ ...sound, receipt: {} }), /line 2.*"receipt.guarantee" is missing/],
  ['an unknown guarantee', line({ ...sound, receipt: { guarantee: 'strong' } }), /"receipt.guarantee" must be one of/],
  [
    'a bad receipt field',
    line({ ...sound, receipt: { guarantee: 'quorum', acks: -1 } }),
    /"receipt.acks" must be a number/,
  ],
];
for (const [what, text, says] of malformed) {
  test(`parsing a history rejects ${what}, reporting the line number and the reason`, (t) => {
    const error = t.throws(() => parseHistory(`${line(sound)}\n${text}\n`), {
      instanceOf: FulcrumError,
      message: says,
    });
    t.is(error.code, 'INVALID_ARGUMENT');
  });
}

test('events are paired into operations, and a missing completion is an unknown outcome', (t) => {
  const operations = pairOperations([...written, { ...(sound as HistoryEvent), time: 9 }]);
  t.deepEqual(
    operations.map(({ process, kind, outcome, start, end }) => [process, kind, outcome, start, end]),
    [
      ['c1', 'put', 'ok', 0, 1],
      ['c2', 'put', 'unknown', 2, Infinity],
      ['c1', 'get', 'ok', 4, 5],
      ['c1', 'get', 'unknown', 6, Infinity],
    ],
  );
});

test('concatenated histories are ordered by event time', (t) => {
  const operations = pairOperations([...get('late', 5, 6, null), ...get('early', 1, 2, null)]);
  t.deepEqual(
    operations.map(({ process }) => process),
    ['early', 'late'],
  );
});

test('pairing rejects a completion without an invocation, overlapping invocations and mismatched kinds', (t) => {
  const [invoke, end] = get('c1', 1, 2, null) as [HistoryEvent, HistoryEvent];
  t.throws(() => pairOperations([end]), { message: /event 1 .*never invoked/ });
  t.throws(() => pairOperations([invoke, invoke]), { message: /event 2 .*before its previous one completed/ });
  t.throws(() => pairOperations([invoke, { ...end, kind: 'put' }]), {
    message: /event 2 .*the invoked operation, which is a get/,
  });
});
