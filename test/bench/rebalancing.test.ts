import test from 'ava';
import { SCENARIOS, measureRebalancing, rebalancingLines } from '../../bench/measures/rebalancing.js';

const OPTIONS = { warmup: 1, seconds: 0.5, keys: 500, seed: 1, nodes: 3, replicas: undefined, policy: undefined };

test('throughput is measured before, during and after a join, a decommission and a disk replacement', async (t) => {
  t.timeout(270_000);
  const rows = await measureRebalancing(OPTIONS, [[...SCENARIOS[0]!, ...SCENARIOS[3]!], SCENARIOS[4]!]);
  t.deepEqual(
    rows.map(({ change }) => change),
    ['3 nodes to 4', '4 nodes to 3', 'a new disk'],
  );
  for (const { before, during, after, atRest } of rows) {
    t.true(during.perSecond >= during.slowest);
    t.true([before, during, after, atRest].every(({ perSecond, micros }) => perSecond > 0 && micros > 0));
  }
  t.regex(rebalancingLines(rows).join('\n'), /3 nodes to 4 .*\n.*4 nodes to 3/);
});

test('a --moving filter that matches no benchmark case is rejected with the list of cases', async (t) => {
  await t.throwsAsync(measureRebalancing({ ...OPTIONS, moving: 'to 9' }), {
    message: /"to 9" in its title.*3 nodes to 4; .*; 4 nodes to 5, with a kill; /,
  });
});
