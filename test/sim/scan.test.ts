import test from 'ava';
import type { RangeCounts } from './checkers/range-checker.js';
import { drawScanPlan } from './plan/draw-scan-plan.js';
import { withMixedLevels } from './plan/mixed-levels.js';
import { runPlan } from './run-plan.js';

const SEEDS = 16;

for (const { scheduler, hasMembers } of [
  { scheduler: 'timing', hasMembers: false },
  { scheduler: 'micro-step', hasMembers: false },
  { scheduler: undefined, hasMembers: true },
] as const) {
  test(`scans are linearizable per key and return every permanent key once, despite faults (${SEEDS} runs, ${scheduler ?? 'membership changes'})`, (t) => {
    t.timeout(600_000);
    const totals: Partial<Record<keyof RangeCounts | 'scan' | 'items' | 'omissions', number>> = {};
    const add = (name: keyof typeof totals, count: number): void => void (totals[name] = (totals[name] ?? 0) + count);
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const plan = withMixedLevels(drawScanPlan(seed, scheduler, hasMembers));
      const { violation, scans, ranges, history } = runPlan(plan);
      t.is(violation, undefined, `seed ${seed}: ${violation?.message}`);
      add('scan', scans);
      for (const [name, count] of Object.entries(ranges)) add(name as keyof RangeCounts, count as number);
      for (const { type, process, value } of history)
        if (type === 'ok' && process.startsWith('scan')) add(value === null ? 'omissions' : 'items', 1);
    }
    t.log(JSON.stringify(totals));
    t.true(totals.scan! > SEEDS * 3);
    for (const name of ['items', 'omissions', 'rows', 'digests', 'spanConfirmed'] as const)
      t.true(totals[name]! > 0, name);
  });
}
