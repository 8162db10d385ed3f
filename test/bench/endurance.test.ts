import test from 'ava';
import { enduranceLines, measureEndurance } from '../../bench/measures/endurance.js';

test('an endurance run reports throughput, memory and disk use per interval', async (t) => {
  const measured = await measureEndurance(0.01, { keys: 100, seed: 1, nodes: 1, replicas: 1, policy: undefined });
  const { untilSeconds, operations, memoryMiB, diskMiB } = measured.stretches.at(-1)!;
  t.is(untilSeconds, 0.6);
  t.true(operations > 0 && memoryMiB > 20 && memoryMiB < 2_000 && diskMiB >= 1, JSON.stringify(measured));
  t.regex(enduranceLines(measured).at(-1)!, /\d % of a core/);
});
