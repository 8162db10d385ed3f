import test from 'ava';
import { checkMonotonicReads, checkReadYourWrites } from '../../../chaos/checkers/session-guarantees.js';
import type { HistoryEvent } from '../../../chaos/history.js';
import { formatVersion, NO_VERSION } from '../../../src/core/register/version.js';
import { call, cas, del, get, operationsOf, put, withGuarantee } from '../support/history-builders.js';

const ryw = (...calls: HistoryEvent[][]): string => checkReadYourWrites(operationsOf(...calls)).verdict;
const monotonic = (...calls: HistoryEvent[][]): string => checkMonotonicReads(operationsOf(...calls)).verdict;
const older = put('z', 0, 1, 'w', 'v0');

test('a process must read its own write unless another process overwrote it', (t) => {
  t.is(ryw(older, put('a', 2, 3, 'x', 'v1'), get('a', 4, 5, 'w', 'v0')), 'invalid');
  t.is(ryw(older, put('a', 2, 3, 'x', 'v1'), get('a', 4, 5, 'x', 'v1')), 'valid');
  t.is(ryw(older, put('a', 2, 3, 'x', 'v1'), put('b', 4, 5, 'y', 'v2'), get('a', 6, 7, 'y', 'v2')), 'valid');
});

test('a client that wrote a key may later find it absent only if a delete may have applied', (t) => {
  t.is(ryw(put('a', 2, 3, 'x', 'v1'), get('a', 4, 5, null)), 'invalid');
  t.is(ryw(put('a', 2, 3, 'x', 'v1'), del('b', 2, 6, 't1'), get('a', 4, 5, null)), 'valid');
});

test('a process must not read the version that its own compare-and-set replaced', (t) => {
  t.is(ryw(cas('a', 2, 3, 'x', 'v7', 'v1'), get('a', 4, 5, 'y', 'v7')), 'invalid');
  t.is(ryw(cas('a', 2, 3, 'x', 'v7', 'v1'), get('a', 4, 5, 'y', 'v8')), 'valid');
  const chain = [cas('b', 0, 1, 'w', 'v7', 'v8'), cas('b', 2, 3, 'x', 'v8', 'v9'), cas('c', 0, 1, 'z', 'v7', 'v5')];
  t.is(ryw(...chain, cas('a', 4, 5, 'y', 'v9', 'v1'), get('a', 6, 7, 'u', 'v7')), 'invalid');
  t.is(ryw(...chain, cas('a', 0, 5, 'y', 'v9', 'v1'), get('a', 6, 7, 'z', 'v5')), 'valid');
});

test('non-linearizable operations are checked for session guarantees only if they belong to a session', (t) => {
  const weak = (more: object): HistoryEvent[][] => [
    older,
    put('a', 2, 3, 'x', 'v1', more),
    get('a', 4, 5, 'w', 'v0', { ...withGuarantee('eventual'), ...more }),
  ];
  t.is(ryw(...weak({})), 'valid');
  t.is(ryw(...weak({ session: 's' })), 'invalid');
});

test('the session is shared between processes', (t) => {
  const session = { session: 's' };
  const first = put('a', 2, 3, 'x', 'v1', session);
  t.is(ryw(older, first, get('b', 4, 5, 'w', 'v0', session)), 'invalid');
  t.is(ryw(older, first, get('b', 4, 5, 'w', 'v0')), 'valid');
});

test('a process that reads an older version after a newer one violates monotonic reads', (t) => {
  const writes = [put('z', 0, 1, 'w', 'v0'), put('z', 2, 3, 'x', 'v1')];
  t.is(monotonic(...writes, get('a', 4, 5, 'x', 'v1'), get('a', 6, 7, 'w', 'v0')), 'invalid');
  t.is(monotonic(...writes, get('a', 4, 5, 'w', 'v0'), get('a', 6, 7, 'x', 'v1')), 'valid');
  t.is(monotonic(...writes, get('a', 4, 5, 'x', 'v1'), get('b', 6, 7, 'w', 'v0')), 'valid');
});

test('a session must not return to a version that it has seen replaced', (t) => {
  const read = (from: number, version: string): HistoryEvent[] =>
    call('a', from, from + 1, 'get', { session: 's' }, withGuarantee('eventual', { value: version, version }));
  t.is(monotonic(read(0, 'v1'), read(2, 'v2'), read(4, 'v1')), 'invalid');
  t.is(monotonic(read(0, 'v1'), read(2, 'v2'), read(4, 'v2')), 'valid');
});

test('non-linearizable writes are ordered by timestamp rather than by real time', (t) => {
  const [earlier, later] = [1_000, 2_000].map((time) => formatVersion({ ...NO_VERSION, time }));
  const told = (known: string, shown: string, more: object): string =>
    ryw(
      put('z', 0, 1, 'w', shown),
      put('a', 2, 3, 'x', known, { session: 's', ...more }),
      get('a', 4, 5, 'w', shown, { session: 's' }),
    );
  t.is(told(earlier!, later!, withGuarantee('eventual')), 'valid', 'the last writer wins');
  t.is(told(later!, earlier!, withGuarantee('eventual')), 'invalid');
  t.is(told(earlier!, later!, {}), 'invalid', 'a linearizable write is ordered by real time');
});

test('a not-found read without a version is accepted after any delete that the session has seen', (t) => {
  const read = (from: number, more: object): HistoryEvent[] =>
    call('a', from, from + 1, 'get', { session: 's' }, withGuarantee('eventual', { value: null, ...more }));
  t.is(monotonic(read(0, { version: 't1' }), read(2, {}), read(4, { version: 't1' })), 'valid');
});
