/** A fixed range of seeds for each scheduler. `npm run sim` runs more. */
import test from 'ava';
import { drawPlan } from './plan/draw-plan.js';
import { runSeeds } from './plan/seeds.js';
import { runPlan } from './run-plan.js';

const SEEDS = 80;

for (const { scheduler, first } of [
  { scheduler: 'timing', first: 1 },
  { scheduler: 'micro-step', first: 1_000_001 },
] as const) {
  test(`no invariant is broken in ${SEEDS} runs of the ${scheduler} scheduler`, (t) => {
    t.timeout(600_000);
    const { operations, failure } = runSeeds(first, SEEDS, scheduler);
    t.is(failure, undefined);
    t.true(operations > SEEDS * 20, `${operations} operations`);
  });

  test(`the ${scheduler} scheduler is deterministic`, (t) => {
    const [one, other] = [1, 2].map(() => runPlan(drawPlan(first + 17, scheduler), { trace: true }));
    t.deepEqual(one, other);
    t.true(one!.transcript.length > 50);
  });
}
