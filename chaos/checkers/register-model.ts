/**
 * Models one key's calls as transitions between numbered register states, for the linearizability search.
 *
 * If the history has versions, each version is a state, so a read identifies the mutation that it follows. Otherwise
 * each value is a state. States that no call refers to collapse into OTHER_PRESENT and OTHER_ABSENT, and equivalent
 * optional calls are grouped into pools.
 */
import type { Call } from './call.js';
import type { MatchedVersion, VersionFacts } from './version-facts.js';
import { isConditional, type Operation, expectsAbsence } from './operation.js';
import {
  ABSENCE,
  ANY,
  NEVER,
  OTHER_ABSENT,
  OTHER_PRESENT,
  PRESENCE,
  StateTable,
  type Precondition,
} from './register-states.js';

/** A call that the linearization must include. */
export interface Step {
  readonly call: Call;
  readonly need: Precondition;
  /** The state after the call, or {@link READ_ONLY} if the call is read-only. */
  readonly target: number;
}
export const READ_ONLY = -1;

/**
 * A group of interchangeable writes that may or may not have applied. Each can set the register to one of `targets`,
 * once, at any time after its start.
 */
export interface Pool {
  readonly need: Precondition;
  readonly targets: readonly number[];
  /** Start times, ascending. Using the earliest call first never rules out a linearization. */
  readonly starts: readonly number[];
}

export interface RegisterModel {
  readonly table: StateTable;
  /** The calls that the linearization must include, sorted by start time. */
  readonly steps: readonly Step[];
  readonly pools: readonly Pool[];
}

export function buildModel(calls: readonly Call[], facts: VersionFacts, met: readonly MatchedVersion[]): RegisterModel {
  const table = new StateTable(facts, isVersioned(calls), hasExpiry(calls));
  for (const call of calls) if (!call.isReadOnly) table.addWriter(call);
  for (const { version, isTombstone } of met) table.addMet(version, isTombstone);
  const needs = calls.map((call) => needOf(call, table));
  const steps: Step[] = [];
  calls.forEach((call, index) => {
    const need = needs[index]!;
    if (call.binding) {
      steps.push({ call, need, target: call.isReadOnly ? READ_ONLY : (table.writtenBy(call) ?? OTHER_ABSENT) });
      if (need.test === 'is') table.demand[need.state]! += 1;
    }
  });
  return { table, steps, pools: poolsOf(calls, needs, table) };
}

function hasExpiry(calls: readonly Call[]): boolean {
  return calls.some(({ operation }) => operation.ttlMs > 0);
}

function isVersioned(calls: readonly Call[]): boolean {
  const lacksVersion = ({ binding, operation: { kind, outcome, value, version } }: Call): boolean =>
    binding && outcome === 'ok' && version === undefined && kind !== 'delete' && value !== null;
  if (calls.some((call) => lacksVersion(call) || call.operation.expectValue !== undefined)) return false;
  return calls.some(({ operation }) => operation.version !== undefined);
}

function needOf(call: Call, table: StateTable): Precondition {
  const { operation } = call;
  if (operation.kind === 'get') return table.needOfRead(operation);
  if (operation.outcome === 'fail') return needOfFailure(operation, table);
  if (isConditional(operation)) return table.needOfCondition(operation);
  if (!call.binding || operation.existed === undefined) return ANY;
  return operation.existed ? PRESENCE : ABSENCE;
}

/**
 * Returns the register state that explains a failed conditional write: the version that the failure reported or, if
 * that is unknown, any state other than the one that the write expected.
 */
function needOfFailure(operation: Operation, table: StateTable): Precondition {
  const wanted = table.needOfCondition(operation);
  const wantedAbsent = expectsAbsence(operation);
  const found = operation.version === undefined ? undefined : table.find(operation.version);
  if (found !== undefined) {
    const held = wantedAbsent ? table.isAbsent(found) : wanted.test === 'is' && wanted.state === found;
    return held ? NEVER : { test: 'is', state: found };
  }
  if (wantedAbsent) return PRESENCE;
  return wanted.test === 'is' ? { test: 'not', state: wanted.state } : ANY;
}

function poolsOf(calls: readonly Call[], needs: readonly Precondition[], table: StateTable): Pool[] {
  const pools = new Map<string, { need: Precondition; targets: readonly number[]; starts: number[] }>();
  const add = (need: Precondition, targets: readonly number[], start: number): void => {
    if (targets.length === 0) return;
    const name = `${need.test} ${need.state} ${targets.join()}`;
    const pool = pools.get(name);
    if (pool === undefined) pools.set(name, { need, targets, starts: [start] });
    else pool.starts.push(start);
  };
  const wanted = wantedOthers(calls, needs, table);
  calls.forEach((call, index) => {
    const targets = call.binding ? [] : table.targetsOf(call, wanted);
    add(needs[index]!, targets, call.start);
    if (call.operation.ttlMs <= 0 || call.isReadOnly || !wanted.includes(OTHER_ABSENT)) return;
    const written = call.binding
      ? [table.writtenBy(call) ?? OTHER_PRESENT]
      : table.targetsOf(call, [OTHER_PRESENT, OTHER_ABSENT]);
    for (const state of written) add({ test: 'is', state }, [OTHER_ABSENT], call.start);
  });
  return [...pools.values()];
}

/** Returns which of OTHER_PRESENT and OTHER_ABSENT could satisfy some call's precondition. */
function wantedOthers(calls: readonly Call[], needs: readonly Precondition[], table: StateTable): number[] {
  const tests = new Set(needs.map(({ test }) => test));
  const expiring = hasExpiry(calls);
  needs.forEach((need) => {
    if (need.test === 'is' || need.test === 'not') table.refer(need.state);
  });
  const others: number[] = [];
  if (tests.has('not') || tests.has('present') || (expiring && tests.has('absent'))) others.push(OTHER_PRESENT);
  if (tests.has('not') || tests.has('absent')) others.push(OTHER_ABSENT);
  return others;
}
