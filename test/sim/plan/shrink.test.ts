import test from 'ava';
import { drawPlan } from './draw-plan.js';
import { runPlan } from '../run-plan.js';
import { shrink } from './shrink.js';
import { Violation } from '../checkers/violation.js';

test('shrink returns the original plan if the violation does not reproduce', (t) => {
  const plan = drawPlan(5);
  const shrunk = shrink(plan, new Violation('made up', 'never'), 12);
  t.is(shrunk.plan, plan);
  t.true(shrunk.runs >= 12);
});

test('a shrunk plan violates the same invariant', (t) => {
  // Disk reads are so slow that requests time out even after faults are healed.
  const plan = { ...drawPlan(7, 'timing'), disk: { writeMs: 2, readMs: 1e7, segmentBytes: 1_000 }, cacheBytesMax: 0 };
  const { violation } = runPlan(plan);
  t.truthy(violation);
  const shrunk = shrink(plan, violation!, 60);
  t.is(shrunk.violation.invariant, violation!.invariant);
  t.true(shrunk.plan.clients.length <= plan.clients.length);
  t.is(runPlan(shrunk.plan).violation?.invariant, violation!.invariant);
});
