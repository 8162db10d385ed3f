/** Runs a fixed range of seeds for the test suite and reports the first failure. */
import { drawPlan, type SchedulerKind } from './draw-plan.js';
import { withMixedLevels } from './mixed-levels.js';
import { reportFailure } from '../checkers/report.js';
import { runPlan } from '../run-plan.js';

export interface SeedsRun {
  readonly operations: number;
  /** The failure report (seed, invariant, transcript and replay command), or undefined if all seeds passed. */
  readonly failure: string | undefined;
}

export function runSeeds(first: number, count: number, scheduler: SchedulerKind): SeedsRun {
  let operations = 0;
  for (let seed = first; seed < first + count; seed += 1) {
    const plan = withMixedLevels(drawPlan(seed, scheduler));
    const result = runPlan(plan);
    operations += result.operations;
    if (result.violation === undefined) continue;
    const lines: string[] = [];
    reportFailure(plan, result.violation, ['--scheduler', scheduler], (line) => lines.push(line));
    return { operations, failure: lines.join('\n') };
  }
  return { operations, failure: undefined };
}
