import test from 'ava';
import { drawZonePlan } from './plan/draw-zone-plan.js';
import { withMixedLevels } from './plan/mixed-levels.js';
import { runPlan } from './run-plan.js';

const SEEDS = 40;

test(`no invariant is broken in ${SEEDS} runs that adopt or change zones under faults`, (t) => {
  t.timeout(600_000);
  let overlapping = 0;
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const plan = withMixedLevels(drawZonePlan(seed));
    const { violation, memberSteps } = runPlan(plan);
    t.is(violation, undefined, `npm run sim -- --zones --seed ${seed} --replay`);
    if (memberSteps > 0 && plan.faults.every(({ kind }) => kind !== 'member')) overlapping += 1;
  }
  t.true(overlapping >= SEEDS / 4, `zones alone changed the membership under load in ${overlapping} runs`);
});
