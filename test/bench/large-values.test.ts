import test from 'ava';
import { largeValuesLines, measureLargeValues, type LargeValuesRow } from '../../bench/large-values.js';

test('large puts are measured at each concurrency with no errors other than OVERLOADED', async (t) => {
  const measured = await measureLargeValues(
    { seconds: 0.3, seed: 1, nodes: 1, replicas: undefined, policy: undefined },
    { callers: [1, 8], rounds: 1 },
  );
  t.deepEqual(
    measured.rows.map(({ callers }) => callers),
    [1, 8],
  );
  for (const { errors } of measured.rows)
    t.deepEqual(
      Object.keys(errors).filter((code) => code !== 'OVERLOADED'),
      [],
    );
});

test('the report shows the throughput at each concurrency as a fraction of the best', (t) => {
  const rows: LargeValuesRow[] = [
    { callers: 4, putsPerSecond: 10, ofBest: 1, p50Ms: 300.4, p99Ms: 900, errors: {} },
    { callers: 64, putsPerSecond: 9.04, ofBest: 0.904, p50Ms: 2_000, p99Ms: 3_100, errors: { OVERLOADED: 12 } },
  ];
  t.deepEqual(largeValuesLines({ valueBytes: 1_048_560, rounds: 3, seconds: 2, rows }), [
    'Puts of 1048560 bytes at QUORUM, 3 rounds of 2 s each:',
    '   4 callers: 10.0 a second (1.00 of the best), p50 300 ms, p99 900 ms',
    '  64 callers: 9.0 a second (0.90 of the best), p50 2000 ms, p99 3100 ms, 12 OVERLOADED',
  ]);
});
