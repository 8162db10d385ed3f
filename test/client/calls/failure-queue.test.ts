import test from 'ava';
import { FailureQueue } from '../../../src/client/calls/failure-queue.js';
import type { Clock } from '../../../src/ports/clock.js';
import { Prng } from '../../sim/plan/prng.js';

/** Adds each count of failures in one event loop iteration, and returns how many each iteration has delivered. */
function slicesOf(counts: readonly number[]): number[] {
  const [deferred, slices] = [[] as (() => void)[], [] as number[]];
  const queue = new FailureQueue({ defer: (run) => void deferred.push(run) } as Clock, () => undefined);
  while (slices.length < counts.length || !queue.isEmpty) {
    for (let left = counts[slices.length] ?? 0; left > 0; left -= 1) queue.add(() => (slices[slices.length - 1]! += 1));
    slices.push(0);
    for (const run of deferred.splice(0)) run();
  }
  return slices;
}

const sum = (counts: readonly number[]): number => counts.reduce((total, count) => total + count, 0);

test('a backlog that fails at once leaves most of each iteration to the calls that can succeed', (t) => {
  const slices = slicesOf([6_000]);
  t.is(sum(slices), 6_000);
  t.true(Math.max(...slices) <= 200);
});

test('failures do not pile up while the application keeps making calls, and no slice is long', (t) => {
  for (let seed = 1; seed <= 5; seed += 1) {
    const random = new Prng(seed, 'failures');
    const counts = Array.from({ length: 100 }, () => random.below(1_000));
    const slices = slicesOf(counts);
    t.is(sum(slices), sum(counts));
    t.true(slices.length <= counts.length + 4, `seed ${seed}`);
    t.true(Math.max(...slicesOf(counts.map((count) => 5 * count))) <= 1_000);
  }
});
