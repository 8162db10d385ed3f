/** Runs scenarios and seeds to detect a planted bug. */
import { checkBackupReads } from '../backup/backup-read-run.js';
import { describeError } from '../checkers/violation.js';
import { drawPlan } from '../plan/draw-plan.js';
import { withPinnedSettings, type NodeSettings } from '../plan/node-settings.js';
import { checkBallotsAfterClockRollback, checkBallotsAcrossProcesses } from '../cluster/ballot-uniqueness.js';
import { MISSED_WRITE_CHECKS } from '../reads-at-one/missed-writes.js';
import { runPlan } from '../run-plan.js';
import { expectedOf, runScenario } from '../scenarios/scenario.js';
import { SCENARIOS } from '../scenarios/scenarios.js';
import { ENABLING_CHECKS } from '../enabling/enabling-checks.js';
import { SECOND_CLUSTER_CHECKS } from '../second-cluster/second-cluster-checks.js';
import { RETAINED_CHECKS } from '../retained/retained-checks.js';

export interface Caught {
  /** The scripted scenarios that failed, and therefore detected the planted bug. */
  readonly directed: readonly string[];
  /** The first seed that failed, or undefined if all passed. */
  readonly seed: number | undefined;
  readonly seeds: number;
  readonly seconds: number;
  readonly invariant: string | undefined;
  /** The invariants for which a node stopped itself. */
  readonly assertions: readonly string[];
}

export interface SearchLimits {
  readonly seeds: number;
  readonly seconds: number;
  /** Runs only this scenario, or none if null. Default: all scenarios. */
  readonly scenario?: string | null;
  /** Default: 1. */
  readonly firstSeed?: number;
  /** Pins the node settings. Default: each seed draws them. */
  readonly pinned?: Partial<NodeSettings> | undefined;
}

export function look(limits: SearchLimits): Caught {
  const { seeds: seedsMax, seconds: secondsMax, scenario: only, firstSeed = 1, pinned } = limits;
  const isAsked = (scenario: string): boolean => only === undefined || only === scenario;
  const failures = new Map<string, string | undefined>();
  for (const { name, text } of SCENARIOS) if (isAsked(name)) failures.set(name, failureOf(text));
  if (isAsked('enabling')) failures.set('enabling', errorOf(checkEnabling));
  if (isAsked('backup reads')) failures.set('backup reads', errorOf(checkBackupReads));
  for (const [title, check] of Object.entries({ ...RETAINED_CHECKS, ...SECOND_CLUSTER_CHECKS, ...MISSED_WRITE_CHECKS }))
    if (isAsked(title)) failures.set(title, errorOf(check));
  for (const failure of failures.values()) checkPatchRuns(failure);
  const directed = [...failures.keys()].filter((name) => failures.get(name) !== undefined);
  if (isAsked('D10') && (checkBallotsAcrossProcesses() ?? checkBallotsAfterClockRollback()) !== undefined)
    directed.push('D10');
  // The time limit applies only to the random runs, because the scripted scenarios could use it up on a busy machine.
  const started = performance.now();
  const seconds = (): number => (performance.now() - started) / 1_000;
  let seeds = 0;
  for (; seeds < seedsMax && seconds() < secondsMax;) {
    const seed = firstSeed + seeds;
    seeds += 1;
    const plan = drawPlan(seed);
    const { violation } = runPlan(pinned === undefined ? plan : withPinnedSettings(plan, pinned));
    if (violation !== undefined) {
      checkPatchRuns(violation.message);
      const assertions = assertionsIn([...failures.values(), violation.message]);
      return { directed, seed, seeds, seconds: seconds(), invariant: violation.invariant, assertions };
    }
  }
  const assertions = assertionsIn([...failures.values()]);
  return { directed, seed: undefined, seeds, seconds: seconds(), invariant: undefined, assertions };
}

/** A patch that uses an outdated name crashes every run, which says nothing about the checkers. */
function checkPatchRuns(failure = ''): void {
  const crash = /\S+ is not (defined|a function)/.exec(failure);
  if (crash !== null) throw new Error(`the patch of the planted bug needs updating: ${crash[0]}`);
}

/** Reads the names from the failure reports, as an operator would from a log. */
function assertionsIn(failures: readonly (string | undefined)[]): string[] {
  return [...new Set(failures.flatMap((failure = '') => /The invariant (\S+) was violated/.exec(failure)?.[1] ?? []))];
}

/** Returns the scenario's unexpected result or exception, or undefined if it passes. */
function failureOf(text: string): string | undefined {
  try {
    const result = runScenario(text);
    return result === expectedOf(text) ? undefined : result;
  } catch (error) {
    return describeError(error);
  }
}

function checkEnabling(): void {
  for (const check of Object.values(ENABLING_CHECKS)) check(1);
}

function errorOf(check: () => void): string | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    return describeError(error);
  }
}
