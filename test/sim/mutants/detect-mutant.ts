/**
 * Runs scenarios and seeds to detect a planted bug. This module is loaded with patched imports (see
 * planted-imports.ts).
 */
import { drawPlan } from '../plan/draw-plan.js';
import { checkBallotsAfterClockRollback, checkBallotsAcrossProcesses } from '../cluster/ballot-uniqueness.js';
import { runPlan } from '../run-plan.js';
import { expectedOf, runScenario } from '../scenarios/scenario.js';
import { SCENARIOS } from '../scenarios/scenarios.js';
import { ENABLING_CHECKS } from '../enabling/enabling-checks.js';

export interface Caught {
  /** The scripted scenarios that failed, and therefore detected the planted bug. */
  readonly directed: readonly string[];
  /** The first seed that failed, or undefined if all passed. */
  readonly seed: number | undefined;
  readonly seeds: number;
  readonly seconds: number;
  readonly invariant: string | undefined;
}

export interface SearchLimits {
  readonly seeds: number;
  readonly seconds: number;
  /** Runs only this scenario. Default: all scenarios. */
  readonly scenario?: string;
}

export function look({ seeds: seedsMax, seconds: secondsMax, scenario: only }: SearchLimits): Caught {
  const isAsked = (scenario: string): boolean => only === undefined || only === scenario;
  const directed = SCENARIOS.filter(({ name, text }) => isAsked(name) && fails(text)).map(({ name }) => name);
  if (isAsked('D10') && (checkBallotsAcrossProcesses() ?? checkBallotsAfterClockRollback()) !== undefined)
    directed.push('D10');
  if (isAsked('enabling') && failsEnabling()) directed.push('enabling');
  // The time limit applies only to the random runs, because the scripted scenarios could use it up on a busy machine.
  const started = performance.now();
  const seconds = (): number => (performance.now() - started) / 1_000;
  let seeds = 0;
  for (; seeds < seedsMax && seconds() < secondsMax;) {
    seeds += 1;
    const { violation } = runPlan(drawPlan(seeds));
    if (violation !== undefined) {
      return { directed, seed: seeds, seeds, seconds: seconds(), invariant: violation.invariant };
    }
  }
  return { directed, seed: undefined, seeds, seconds: seconds(), invariant: undefined };
}

/** Whether the scenario has an unexpected result or throws. */
function fails(text: string): boolean {
  try {
    return runScenario(text) !== expectedOf(text);
  } catch {
    return true;
  }
}

function failsEnabling(): boolean {
  try {
    for (const check of Object.values(ENABLING_CHECKS)) check(1);
    return false;
  } catch {
    return true;
  }
}
