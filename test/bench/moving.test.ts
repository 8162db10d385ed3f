import test from 'ava';
import { measureMoving, movingLines } from '../../bench/measures/moving.js';

test('calls are counted before, during and after a node is added, and after another one gets a new disk', async (t) => {
  t.timeout(180_000);
  const rows = await measureMoving({
    warmup: 1,
    seconds: 0.5,
    keys: 2_000,
    seed: 1,
    nodes: 3,
    replicas: undefined,
    policy: undefined,
  });
  t.deepEqual(
    rows.map(({ change }) => change),
    ['add', 'replace'],
  );
  for (const { before, during, after, atRest } of rows) {
    t.true(during.perSecond >= during.slowest);
    t.true([before, during, after, atRest].every(({ perSecond, micros }) => perSecond > 0 && micros > 0));
  }
  t.regex(movingLines(rows).join('\n'), /a node is added .*\n.*a node gets a new disk/);
});
