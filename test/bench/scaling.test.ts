import test from 'ava';
import { parseArguments } from '../../bench/arguments.js';
import { growthPlan, measureGrowth } from '../../bench/measures/scaling.js';

test('--growth compares nine zoned nodes with three at equal load per node', (t) => {
  const { sides, targets } = growthPlan(parseArguments(['--growth']));
  t.like(sides[0], { nodes: 3, warmupFactor: 1 });
  t.like(sides.at(-1), { nodes: 9, zones: ['a', 'b', 'c'], warmupFactor: 3 });
  t.like(targets.at(-1), { concurrency: 768, figure: 'serverMicros', bound: 1.8, against: { concurrency: 256 } });
});

test('--growth measures every cluster and call', async (t) => {
  t.timeout(300_000);
  const { failures, rows, marks } = await measureGrowth({
    nodes: 3,
    keys: 200,
    seed: 1,
    seconds: 0.3,
    rounds: 1,
    warmup: 0.3,
  });
  t.deepEqual(failures, []);
  t.is(rows.length, 12);
  t.is(marks.length, 8);
});
