import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { parseArguments } from '../../bench/arguments.js';
import { measureCapacity } from '../../bench/capacity/capacity.js';
import { writeFill } from '../../bench/capacity/data-folder.js';
import { keysToPreload, preload } from '../../bench/capacity/preload.js';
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

onLinux('inserts continue after the preloaded keys', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'capacity-'));
  t.teardown(() => rmSync(root, { recursive: true }));
  const data = join(root, 'keys-300');
  await preload({ data, keys: 200, valueBytes: 1_024, seed: 1 });
  writeFill(data, { keys: 200, figures: [] });
  const rows = await run('--data', root, '--sizes', '300', '--only', 'insert,count');
  t.deepEqual(
    rows.filter(({ verdict }) => verdict === 'failed' || verdict === 'skipped'),
    [],
  );
});

test('keys are preloaded only if there are more than a million and their values stay in LevelDB', (t) => {
  t.is(keysToPreload({ keys: 10_000_000, valueBytes: 511 }), 9_800_000);
  t.is(keysToPreload({ keys: 10_000_000, valueBytes: 512 }), 0);
  t.is(keysToPreload({ keys: 1_000_000, valueBytes: 100 }), 0);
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
