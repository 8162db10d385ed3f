import test from 'ava';
import { withDamage } from './plan/draw-damage-plan.js';
import { drawMemberPlan, drawPlan } from './plan/draw-plan.js';
import { drawScanPlan } from './plan/draw-scan-plan.js';
import { withMixedLevels } from './plan/mixed-levels.js';
import { runPlan } from './run-plan.js';
import { withTransactions } from './transactions/draw-transaction-plan.js';

const SEEDS = 6;
const KINDS = {
  '': drawPlan,
  '--members ': drawMemberPlan,
  '--scans ': (seed: number) => drawScanPlan(seed, undefined, false),
  '--transactions ': (seed: number) => withTransactions(drawPlan(seed)),
};

for (const [flag, draw] of Object.entries(KINDS))
  test(`no invariant is broken in ${SEEDS} runs with ${flag}--damage`, (t) => {
    t.timeout(600_000);
    let damaged = 0;
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const result = runPlan(withDamage(withMixedLevels(draw(seed))));
      t.is(result.violation, undefined, `npm run sim -- ${flag}--damage --seed ${seed} --replay`);
      damaged += result.damaged;
    }
    t.true(damaged >= SEEDS, `only ${damaged} records were damaged`);
  });
