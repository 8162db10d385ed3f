import test from 'ava';
import { checkTargets, TARGET_CASE, TARGET_CLUSTER, type CheckedResult } from '../../bench/targets.js';

function result(changes: Partial<CheckedResult>): CheckedResult {
  return { workload: 'get-one', ...TARGET_CASE, ratio: 1, measure: { errors: {} }, ...changes };
}

function verdictOn(
  results: readonly CheckedResult[],
  shape = TARGET_CLUSTER as Parameters<typeof checkTargets>[1],
): string {
  return checkTargets(results, shape).find(({ workload }) => workload === 'get-one')!.verdict;
}

test('a performance target is met at exactly the required throughput ratio and missed below it', (t) => {
  t.is(verdictOn([result({ ratio: 0.6 })]), 'pass');
  t.is(verdictOn([result({ ratio: 0.5999 })]), 'miss');
});

test('each workload is checked against its own target', (t) => {
  const results = (['get-one', 'get-quorum', 'put-quorum'] as const).map((workload) =>
    result({ workload, ratio: 0.2 }),
  );
  t.deepEqual(
    checkTargets(results, TARGET_CLUSTER).map(({ verdict }) => verdict),
    ['miss', 'miss', 'pass'],
  );
});

test('a workload misses its performance target if it has errors or no baseline measurement', (t) => {
  t.is(verdictOn([result({ measure: { errors: { TIMEOUT: 1 } } })]), 'miss');
  t.is(verdictOn([result({ ratio: null })]), 'miss');
});

test('performance targets are reported as not measured for non-standard workload or cluster settings', (t) => {
  t.is(verdictOn([]), 'not measured');
  for (const other of [{ valueBytes: 16 }, { concurrency: 64 }, { distribution: 'zipfian' }] as const) {
    t.is(verdictOn([result(other)]), 'not measured');
  }
  for (const other of [{ nodes: 1 }, { replicas: 1 }, { policy: 'PC/EL' }]) {
    t.is(verdictOn([result({})], { ...TARGET_CLUSTER, ...other }), 'not measured');
  }
});
