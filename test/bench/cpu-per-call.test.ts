import test from 'ava';
import { parseArguments } from '../../bench/arguments.js';
import { measureCount } from '../../bench/measure.js';
import { cpuPerCallLines, measureCpuPerCall } from '../../bench/measures/cpu-per-call.js';

const onLinux = process.platform === 'linux' ? test : test.skip;

test('a counted closed loop makes exactly the planned calls', async (t) => {
  for (const count of [3, 100]) {
    let calls = 0;
    const operations = { start: () => Promise.resolve((calls += 1)), isRight: () => true };
    t.like(await measureCount(operations, { concurrency: 8, count }, []), { operations: count });
    t.is(calls, count);
  }
});

onLinux('the CPU time per call of two clusters is compared', async (t) => {
  const flags = '--cpu --only put-new,open-loop --rate 200 --seconds 0.5 --rounds 2 --warmup 0 --keys 20';
  const compared = await measureCpuPerCall(parseArguments(flags.split(' ')));
  t.like(compared.rows, [{ calls: 512 }, { calls: 200 }]);
  for (const { perCall, baselinePerCall } of compared.rows) t.true(perCall.eventLoops > 0 && baselinePerCall.nodes > 0);
  t.regex(cpuPerCallLines(compared).join('\n'), /^\| put-new +\| +256 \| +[\d,.]+ \(\d+\.\d\d\) \|/m);
});
