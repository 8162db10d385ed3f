import test from 'ava';
import { bareLines, measureBare, recordBytesAfter } from '../../bench/measures/bare.js';

test('the I/O-only cluster and the real cluster are both measured without errors', async (t) => {
  const figures = await measureBare({ keys: 50, seconds: 0.5, seed: 1 });
  t.true(figures.echoOpsPerSecond > 0);
  t.deepEqual(
    figures.rows.map(({ workload }) => workload),
    ['put-quorum', 'get-quorum'],
  );
  for (const { store, bare } of figures.rows) {
    for (const measured of [store, bare]) {
      t.true(measured.operations > 0);
      t.deepEqual(measured.errors, {});
      t.is(measured.cpu.length, 4);
    }
  }
  t.regex(bareLines(figures).join('\n'), /put-quorum, 256 in flight \(target: 0\.12 .*\n {2}store .*\n {2}bare /);
});

test("the estimated record size grows with each put until the key's list of recent operations is full", (t) => {
  const sizes = [1, 2, 32, 33].map((puts) => recordBytesAfter(puts, 100));
  t.true(sizes[0]! > 100);
  t.true(sizes[1]! > sizes[0]!);
  t.is(sizes[3], sizes[2]);
});
