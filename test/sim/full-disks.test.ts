import test from 'ava';
import { withFullDisks } from './plan/draw-full-disk-plan.js';
import { drawMemberPlan, drawPlan } from './plan/draw-plan.js';
import { withMixedLevels } from './plan/mixed-levels.js';
import { runPlan } from './run-plan.js';
import { withTransactions } from './transactions/draw-transaction-plan.js';

const SEEDS = 5;
const KINDS = {
  '': drawPlan,
  '--members ': drawMemberPlan,
  '--transactions ': (seed: number) => withTransactions(drawPlan(seed)),
};

for (const [flag, draw] of Object.entries(KINDS))
  test(`no invariant is broken in ${SEEDS} runs with ${flag}--full-disks`, (t) => {
    t.timeout(600_000);
    let refusals = 0;
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const { violation, history } = runPlan(withFullDisks(withMixedLevels(draw(seed))));
      t.is(violation, undefined, `npm run sim -- ${flag}--full-disks --seed ${seed} --replay`);
      refusals += history.filter(({ code }) => code === 'OVERLOADED').length;
    }
    if (draw === drawPlan) t.true(refusals > 0, 'the full disks make nodes refuse writes');
  });
