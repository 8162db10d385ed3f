import test from 'ava';
import { interleaved, rowOf, type ComparedRow } from '../../bench/compare/comparison.js';
import { checkComparisonTargets, targetLine, type ComparisonTarget } from '../../bench/compare/comparison-targets.js';
import { median, quantile } from '../../bench/median.js';
import type { Measurement } from '../../bench/measure.js';

const put = { call: 'put-quorum', concurrency: 64 } as const;
const get = { call: 'get-one', concurrency: 64 } as const;

test('compared systems alternate case by case, in reverse order every other round', (t) => {
  const sides = [
    [put, get].map((one) => ({ ...one, side: 'a' })),
    [put, get].map((one) => ({ ...one, side: 'b' })),
    [{ ...put, side: 'c' }],
  ];
  t.is(
    interleaved(sides, 2)
      .map(({ side, call }) => `${side} ${call.slice(0, 3)}`)
      .join(', '),
    'a put, b put, c put, a get, b get, c put, b put, a put, b get, a get',
  );
  t.deepEqual(interleaved([], 3), []);
});

test('the median is the middle value, or the mean of the two middle values', (t) => {
  t.is(median([9, 1, 2]), 2);
  t.is(median([4, 1, 2, 100]), 3);
  t.is(quantile([1, 2, 3, 4, 5], 0.25), 2);
  t.is(median([]), NaN);
});

function measured(opsPerSecond: number, changes: Partial<Measurement> = {}): Measurement {
  const cpu = ['client', 'n1', 'n2'].map((name, at) => ({ name, cpuMicrosPerOperation: 10 * (at + 1) }));
  const latencyMs = { p50: 1, p99: 2, p999: 3, max: 4 };
  return { operations: 1, seconds: 1, opsPerSecond, latencyMs, cpu, errors: {}, ...changes };
}

test('repeated measurements are summarized as medians, with server CPU times and error counts summed', (t) => {
  const failed = measured(900, { errors: { TIMEOUT: 2 } });
  const row = rowOf({ side: 'a', ...put }, [measured(10), failed, measured(30), failed]);
  t.deepEqual(row, {
    ...{ side: 'a', call: 'put-quorum', concurrency: 64 },
    ...{ opsPerSecond: 465, p50Ms: 1, p99Ms: 2, clientMicros: 10, serverMicros: 50, errors: { TIMEOUT: 4 } },
  });
});

const mark: ComparisonTarget = {
  ...{ side: 'a', ...put, figure: 'opsPerSecond', bound: 2 },
  against: { side: 'b', call: 'put-quorum' },
};
const row = (side: string, opsPerSecond: number, changes: Partial<ComparedRow> = {}): ComparedRow => ({
  ...rowOf({ side, ...put }, [measured(opsPerSecond)]),
  ...changes,
});

test('a throughput target is a minimum ratio, and a latency target is a maximum ratio', (t) => {
  const verdictOn = (one: ComparisonTarget, rows: readonly ComparedRow[]): string =>
    checkComparisonTargets([one], rows)[0]!.verdict;
  t.is(verdictOn(mark, [row('a', 20), row('b', 10)]), 'pass');
  t.is(verdictOn(mark, [row('a', 19), row('b', 10)]), 'miss');
  const latency: ComparisonTarget = { ...mark, figure: 'p50Ms', bound: 0.5 };
  t.is(verdictOn(latency, [row('a', 1, { p50Ms: 2 }), row('b', 1, { p50Ms: 4 })]), 'pass');
  t.is(verdictOn(latency, [row('a', 1, { p50Ms: 3 }), row('b', 1, { p50Ms: 4 })]), 'miss');
});

test('a performance target is missed if either compared store had errors, and not measured if one is absent', (t) => {
  const errors = { TIMEOUT: 1 };
  t.is(checkComparisonTargets([mark], [row('a', 99, { errors }), row('b', 10)])[0]!.verdict, 'miss');
  t.is(checkComparisonTargets([mark], [row('a', 99), row('b', 10, { errors })])[0]!.verdict, 'miss');
  const [alone] = checkComparisonTargets([mark], [row('a', 99)]);
  t.is(targetLine(alone!), 'NOT MEASURED: a put-quorum, 64 in flight, at least 2 times b put-quorum');
});
