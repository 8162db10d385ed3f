import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { parseArguments } from '../../bench/arguments.js';
import { measureCapacity } from '../../bench/capacity/capacity.js';
import { verdictOf, type CapacityRow } from '../../bench/capacity/results.js';

const onLinux = process.platform === 'linux' ? test.serial : test.skip;

async function run(...flags: string[]): Promise<readonly CapacityRow[]> {
  return (await measureCapacity(parseArguments(['--capacity', '--seconds', '0.2', ...flags]))).rows;
}

onLinux('a kept data folder is reused and grown', async (t) => {
  const data = mkdtempSync(join(tmpdir(), 'capacity-'));
  t.teardown(() => rmSync(data, { recursive: true }));
  const filled = await run('--data', data, '--sizes', '50,100', '--only', 'insert');
  const reused = await run('--data', data, '--sizes', '100', '--only', 'gets');
  t.deepEqual(
    [...filled, ...reused].filter(({ verdict }) => verdict === 'failed'),
    [],
  );
  t.like(filled.at(-1), { keys: 100, name: 'inserts, relative to 50 keys' });
  t.like(reused[0], { keys: 100, name: 'uncached gets per second' });
});

onLinux('an overlong step is reported, and the run continues', async (t) => {
  const rows = await run('--sizes', '50', '--only', 'gets,idle', '--timeout', '0.01');
  t.deepEqual(
    rows.map(({ step, verdict }) => `${step} ${verdict}`),
    ['insert failed', 'gets skipped', 'idle failed'],
  );
  t.regex(rows[0]!.name, /did not finish within 0.01 s/);
});

test('a capacity benchmark result passes only if it was measured and meets its target', (t) => {
  const verdicts = (target: object): string[] => [2, 4, NaN].map((value) => verdictOf({ name: '', value, ...target }));
  t.deepEqual(verdicts({ atMost: 3 }), ['pass', 'miss', 'failed']);
  t.deepEqual(verdicts({ atLeast: 3 }), ['miss', 'pass', 'failed']);
  t.deepEqual(verdicts({}), ['no target', 'no target', 'failed']);
});
