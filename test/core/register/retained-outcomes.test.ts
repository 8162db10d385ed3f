import test from 'ava';
import { IDEMPOTENCY_LIFETIME_MS } from '../../../src/core/defaults.js';
import { COUNTER_FAILURES } from '../../../src/core/register/counter.js';
import { RETAINED_BYTES_MAX, RetainedOutcomes } from '../../../src/core/register/retained-outcomes.js';
import { retainedOf, retainedOutcomeAt, TIME } from '../../conformance/records.js';

test('an entry keeps every kind of result and idempotency key', (t) => {
  for (const counter of [undefined, 0, Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER, ...COUNTER_FAILURES])
    for (const idempotencyKey of ['a', '\ufeff;\n😀', '東'.repeat(255)]) {
      const entry = {
        ...retainedOutcomeAt(9),
        counter,
        idempotencyKey,
        applied: counter === 0,
        afterLww: counter !== 0,
      };
      const retained = retainedOf(2).with(entry, TIME);
      t.true(retained.isWellFormed);
      t.deepEqual(retained.find({ time: entry.opTime, incarnation: entry.opIncarnation }), entry);
      t.is(retained.find({ time: entry.opTime, incarnation: 'e'.repeat(16) }), undefined);
    }
});

test('dropping any subset keeps the other entries and the floor', (t) => {
  const all = retainedOf(4);
  for (let mask = 0; mask < 16; mask += 1) {
    const dropped = [0, 1, 2, 3].filter((index) => (mask & (1 << index)) !== 0);
    const left = all.without(dropped);
    t.deepEqual([left.floor, left.entries()], [all.floor, all.entries().filter((_, at) => !dropped.includes(at))]);
  }
});

test('the floor covers the entries that are evicted for size or age', (t) => {
  let full = retainedOf(0);
  for (let i = 1; i <= 400; i += 1)
    full = full.with({ ...retainedOutcomeAt(i), idempotencyKey: '東'.repeat(255) }, TIME);
  t.true(full.bytes.length <= RETAINED_BYTES_MAX);
  t.is(full.floor, full.firstOpTime - 1);
  const aged = retainedOf(3).with(retainedOutcomeAt(4), TIME + 2 + IDEMPOTENCY_LIFETIME_MS * 1_000);
  t.deepEqual([aged.floor, aged.firstOpTime], [TIME + 2, TIME + 3]);
});

test('a truncated entry is malformed', (t) => {
  const { bytes } = retainedOf(1);
  for (let end = 1; end < bytes.length; end += 1) t.false(new RetainedOutcomes(0, bytes.subarray(0, end)).isWellFormed);
});
