/**
 * Models one key's calls as transitions between numbered register states, for the linearizability search.
 *
 * If the history has versions, each version is a state, so a read identifies the mutation that it follows. Otherwise
 * each value is a state. States that no call refers to collapse into OTHER_PRESENT and OTHER_ABSENT, and equivalent
 * optional calls are grouped into pools. On a key with increments the register also has a value and a TTL flag, because
 * an increment derives both from the write before it.
 */
import type { Call } from './call.js';
import type { MatchedVersion, VersionFacts } from './version-facts.js';
import {
  incrementOf,
  isIncrement,
  fitsIncrementResult,
  mayProduce,
  valueAfter,
  type Increment,
  type Value,
} from './increments.js';
import { isConditional, type Operation, expectsAbsence, writtenValue } from './operation.js';
import {
  MUST_BE_ABSENT,
  ALWAYS_SATISFIED,
  MUST_HAVE_TTL,
  NEVER_SATISFIED,
  OTHER_ABSENT,
  OTHER_PRESENT,
  MUST_BE_PRESENT,
  StateTable,
  type Precondition,
  type Register,
} from './register-states.js';

/** What a call writes to a key with increments. */
interface Write {
  readonly value: Value;
  readonly expires: boolean;
  readonly increment: Increment | undefined;
}

const EXPIRY_WRITE: Write = { value: null, expires: false, increment: undefined };

/** A call that the linearization must include. */
export interface Step {
  readonly call: Call;
  readonly need: Precondition;
  /** The state after the call, or {@link READ_ONLY} if the call is read-only. */
  readonly target: number;
  readonly write: Write | undefined;
}
export const READ_ONLY = -1;

/**
 * A group of interchangeable writes that may or may not have applied. Each can set the register to one of `targets`,
 * once, at any time after its start.
 */
export interface OptionalWritePool {
  readonly need: Precondition;
  readonly targets: readonly number[];
  readonly write: Write | undefined;
  /** Start times, ascending. Using the earliest call first never rules out a linearization. */
  readonly starts: readonly number[];
}

export interface RegisterModel {
  readonly table: StateTable;
  /** The calls that the linearization must include, sorted by start time. */
  readonly steps: readonly Step[];
  readonly pools: readonly OptionalWritePool[];
}

export function buildModel(all: readonly Call[], facts: VersionFacts, met: readonly MatchedVersion[]): RegisterModel {
  const versioned = isVersioned(all);
  const calls = versioned ? all : all.map(optionalIfUnidentified);
  const hasIncrements = calls.some(({ operation }) => isIncrement(operation));
  const table = new StateTable(facts, versioned, hasExpiry(calls), hasIncrements);
  for (const call of calls) if (!call.isReadOnly) table.addWriter(call);
  for (const { version, isTombstone } of met) table.addMet(version, isTombstone);
  const needs = calls.map((call) => preconditionOf(call, table));
  const steps: Step[] = [];
  calls.forEach((call, index) => {
    const need = needs[index]!;
    if (call.binding) {
      const target = call.isReadOnly ? READ_ONLY : (table.writtenBy(call) ?? OTHER_ABSENT);
      steps.push({ call, need, target, write: writeOf(call, table) });
      if (need.test === 'is') table.demand[need.state]! += 1;
    }
  });
  return { table, steps, pools: poolsOf(calls, needs, table) };
}

export function satisfies(table: StateTable, held: Register, { test, state, increment }: Precondition): boolean {
  if (increment !== undefined && !fitsIncrementResult(held.value, increment)) return false;
  switch (test) {
    case 'any':
      return true;
    case 'is':
      return held.state === state;
    case 'not':
      return held.state !== state;
    case 'absent':
      return table.isAbsent(held.state);
    case 'present':
      return !table.isAbsent(held.state);
    case 'expiring':
      return held.expires === true;
  }
}

/** Returns the register after a write of `state`, or undefined if the write cannot give that state its value. */
export function registerAfter(
  table: StateTable,
  held: Register,
  write: Write | undefined,
  state: number,
): Register | undefined {
  if (write === undefined) return { state };
  const { increment } = write;
  const shown = table.valueOf(state);
  if (increment === undefined) return { state, value: write.value ?? shown, expires: write.expires };
  const sum = valueAfter(held.value, increment);
  const value = sum ?? shown;
  if ((shown !== undefined && shown !== value) || !mayProduce(increment, value) || table.hides(state, sum))
    return undefined;
  return { state, value, expires: held.value === null ? write.expires : held.expires === true };
}

function writeOf({ operation }: Call, table: StateTable): Write | undefined {
  if (!table.hasIncrements) return undefined;
  return { value: writtenValue(operation), expires: operation.ttlMs > 0, increment: incrementOf(operation) };
}

/**
 * Makes a write optional if the history has neither its version nor its value. The register state that such a write
 * produced is unknown, so the search must choose one.
 */
function optionalIfUnidentified(call: Call): Call {
  const isIdentified = call.isReadOnly || writtenValue(call.operation) !== undefined;
  return isIdentified ? call : { ...call, binding: false, end: Infinity };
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

function preconditionOf(call: Call, table: StateTable): Precondition {
  const { operation } = call;
  if (operation.kind === 'get') return table.needOfRead(operation);
  const increment = incrementOf(operation);
  if (increment !== undefined && !fitsIncrementResult(undefined, increment)) return NEVER_SATISFIED;
  if (increment !== undefined)
    return { ...(increment.refused ? preconditionOfFailure(operation, table) : ALWAYS_SATISFIED), increment };
  if (operation.outcome === 'fail') return preconditionOfFailure(operation, table);
  if (isConditional(operation)) return table.needOfCondition(operation);
  if (!call.binding || operation.existed === undefined) return ALWAYS_SATISFIED;
  return operation.existed ? MUST_BE_PRESENT : MUST_BE_ABSENT;
}

/**
 * Returns the register state that explains a failed conditional write: the version that the failure reported or, if
 * that is unknown, any state other than the one that the write expected.
 */
function preconditionOfFailure(operation: Operation, table: StateTable): Precondition {
  const wanted = table.needOfCondition(operation);
  const wantedAbsent = expectsAbsence(operation);
  const found = operation.version === undefined ? undefined : table.find(operation.version);
  if (found !== undefined) {
    const held = wantedAbsent ? table.isAbsent(found) : wanted.test === 'is' && wanted.state === found;
    return held ? NEVER_SATISFIED : { test: 'is', state: found };
  }
  if (wantedAbsent) return MUST_BE_PRESENT;
  return wanted.test === 'is' ? { test: 'not', state: wanted.state } : ALWAYS_SATISFIED;
}

function poolsOf(calls: readonly Call[], needs: readonly Precondition[], table: StateTable): OptionalWritePool[] {
  const pools = new Map<string, OptionalWritePool & { starts: number[] }>();
  const add = (need: Precondition, targets: readonly number[], start: number, write?: Write): void => {
    if (targets.length === 0) return;
    const name = `${need.test} ${need.state} ${targets.join()} ${JSON.stringify(write)}`;
    const pool = pools.get(name);
    if (pool === undefined) pools.set(name, { need, targets, write, starts: [start] });
    else pool.starts.push(start);
  };
  const wanted = neededCatchAllStates(calls, needs, table);
  calls.forEach((call, index) => {
    const targets = call.binding ? [] : table.targetsOf(call, wanted);
    add(needs[index]!, targets, call.start, writeOf(call, table));
    if (call.operation.ttlMs <= 0 || call.isReadOnly || !wanted.includes(OTHER_ABSENT)) return;
    if (table.hasIncrements) return add(MUST_HAVE_TTL, [OTHER_ABSENT], call.start, EXPIRY_WRITE);
    const written = call.binding
      ? [table.writtenBy(call) ?? OTHER_PRESENT]
      : table.targetsOf(call, [OTHER_PRESENT, OTHER_ABSENT]);
    for (const state of written) add({ test: 'is', state }, [OTHER_ABSENT], call.start);
  });
  return [...pools.values()];
}

/** Returns which of OTHER_PRESENT and OTHER_ABSENT could satisfy some call's precondition. */
function neededCatchAllStates(calls: readonly Call[], needs: readonly Precondition[], table: StateTable): number[] {
  const tests = new Set(needs.map(({ test }) => test));
  const expiring = hasExpiry(calls);
  needs.forEach((need) => {
    if (need.test === 'is' || need.test === 'not') table.refer(need.state);
  });
  if (table.hasIncrements) return [OTHER_PRESENT, OTHER_ABSENT];
  const others: number[] = [];
  if (tests.has('not') || tests.has('present') || (expiring && tests.has('absent'))) others.push(OTHER_PRESENT);
  if (tests.has('not') || tests.has('absent')) others.push(OTHER_ABSENT);
  return others;
}
