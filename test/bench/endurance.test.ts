import { totalmem } from 'node:os';
import test from 'ava';
import { enduranceLines, measureEndurance } from '../../bench/measures/endurance.js';

test('an endurance run reports throughput, memory and disk use per interval', async (t) => {
  const measured = await measureEndurance(0.01, { keys: 100, seed: 1, nodes: 1, replicas: 1, policy: undefined });
  const { untilSeconds, operations, memoryMiB, diskMiB } = measured.stretches.at(-1)!;
  t.is(untilSeconds, 0.6);
  t.true(operations > 0 && memoryMiB > 20 && diskMiB >= 1, JSON.stringify(measured));
  t.true(memoryMiB < totalmem() / 2 ** 20, 'the unit is MiB: no process exceeds the physical memory');
  t.regex(enduranceLines(measured).at(-1)!, /\d % of a core/);
});

test('an endurance run of transfers commits transactions and audits their total', async (t) => {
  const options = { keys: 10_000, seed: 1, nodes: 1, replicas: 1, policy: undefined, transfers: true };
  const measured = await measureEndurance(0.05, options);
  t.true(measured.stretches[0]!.opsPerSecond > 0);
  t.regex(enduranceLines(measured)[0]!, /^256 transfers in flight/);
});
