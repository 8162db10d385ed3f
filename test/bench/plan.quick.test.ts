import test from 'ava';
import { planOf, IN_FLIGHT_BYTES_MAX } from '../../bench/plan.js';
import { STORE_WORKLOAD_NAMES } from '../../bench/load/workloads.js';

test('the default plan has every workload at the default size, plus other sizes and concurrencies', (t) => {
  const { groups, leftOut } = planOf({ full: false });
  t.deepEqual(
    groups[0]!.cases.map(({ workload }) => workload),
    STORE_WORKLOAD_NAMES,
  );
  t.deepEqual([groups[0]!.valueBytes, groups[0]!.concurrency], [100, 256]);
  t.deepEqual(
    [...new Set(groups.map(({ concurrency }) => concurrency))].sort((a, b) => a - b),
    [1, 16, 64, 256, 1024],
  );
  t.is(Math.max(...groups.map(({ valueBytes }) => valueBytes)), 262_144);
  t.deepEqual(leftOut, []);
});

test('benchmark parameters that are not selected use their defaults', (t) => {
  const { groups } = planOf({ full: false, workloads: ['ycsb-a', 'get-one'], concurrency: [4, 8] });
  t.deepEqual(groups, [
    {
      valueBytes: 100,
      concurrency: 4,
      cases: [
        { workload: 'ycsb-a', distribution: 'zipfian', valueBytes: 100, concurrency: 4 },
        { workload: 'get-one', distribution: 'uniform', valueBytes: 100, concurrency: 4 },
      ],
    },
    {
      valueBytes: 100,
      concurrency: 8,
      cases: [
        { workload: 'ycsb-a', distribution: 'zipfian', valueBytes: 100, concurrency: 8 },
        { workload: 'get-one', distribution: 'uniform', valueBytes: 100, concurrency: 8 },
      ],
    },
  ]);
});

test('--full plans every combination of parameters except those with too many bytes in flight', (t) => {
  const { groups, leftOut } = planOf({ full: true });
  const cases = groups.flatMap((group) => group.cases);
  // Two distributions per workload (one for ycsb-d and put-new), five sizes, five concurrencies, plus two counter
  // cases.
  t.is(cases.length + leftOut.length, (STORE_WORKLOAD_NAMES.length * 2 - 2) * 5 * 5 + 2);
  t.true(cases.every(({ valueBytes, concurrency }) => valueBytes * concurrency <= IN_FLIGHT_BYTES_MAX));
  t.deepEqual([...new Set(leftOut.map((one) => `${one.valueBytes} ${one.concurrency}`))], ['262144 1024']);
});

test('counter workloads use 64 callers in default and full runs, and honour --concurrency', (t) => {
  for (const full of [false, true]) {
    const cases = planOf({ full }).groups.flatMap((group) => group.cases);
    t.deepEqual(
      cases.filter(({ workload }) => workload.startsWith('cas-')),
      [
        { workload: 'cas-one-key', distribution: 'uniform', valueBytes: 100, concurrency: 64 },
        { workload: 'cas-10k-keys', distribution: 'uniform', valueBytes: 100, concurrency: 64 },
      ],
    );
  }
  const { groups } = planOf({ full: false, workloads: ['cas-one-key'], concurrency: [8] });
  t.deepEqual(
    groups.flatMap((group) => group.cases),
    [{ workload: 'cas-one-key', distribution: 'uniform', valueBytes: 100, concurrency: 8 }],
  );
});
