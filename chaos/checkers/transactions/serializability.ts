/**
 * Checks strict serializability: commits, snapshots and the linearizable single-key calls on their keys must fit one
 * order that respects real time. An asynchronous write may apply at any time after its start, but not after a write
 * that began more than the clock skew after it ended. Keys with LWW writes are left to the linearizability checker.
 */
import { SEARCH_BUDGET_DEFAULT } from '../linearizability.js';
import { describe, describeValue, groupBy } from '../operation.js';
import { verdictOf, type Verdict, type Violation } from '../verdict.js';
import { buildSteps } from './build-steps.js';
import { searchSerialOrder, type DeadEnd } from './serial-order-search.js';
import { simplifySteps } from './simplify-steps.js';
import type { SplitHistory } from './split-history.js';
import { isRequired, keysOfStep, type Step } from './step.js';

/** The most operations that a violation lists beside the one that could not be ordered. */
const RELATED_OPERATIONS_MAX = 5;

export function checkSerializability(history: SplitHistory, budget = SEARCH_BUDGET_DEFAULT): Verdict {
  const steps = buildSteps(history).sort((a, b) => a.start - b.start);
  const checked = steps.filter(isRequired).length;
  const violations = [...history.contradictions];
  const undecided = new Set<string>();
  for (const group of independentGroups(simplifySteps(steps))) {
    const result = searchSerialOrder(group, budget);
    if (result.outcome === 'invalid') violations.push(violationOf(result, group));
    if (result.outcome === 'undecided') for (const key of group.flatMap(keysOfStep)) undecided.add(key);
  }
  return verdictOf('serializability', checked, violations, [...undecided]);
}

/** Splits the steps into groups that share no key, by union-find. */
function independentGroups(steps: readonly Step[]): Iterable<Step[]> {
  const parents = new Map<string, string>();
  const rootOf = (key: string): string => {
    const path = [key];
    for (let parent = parents.get(key); parent !== undefined; parent = parents.get(parent)) path.push(parent);
    const root = path.pop()!;
    for (const one of path) parents.set(one, root);
    return root;
  };
  for (const step of steps) {
    const [first, ...others] = new Set(keysOfStep(step).map(rootOf));
    for (const other of others) parents.set(other, first!);
  }
  return groupBy(steps, (step) => rootOf(keysOfStep(step)[0]!)).values();
}

function violationOf({ step, state, unmet, isSuperseded }: DeadEnd, steps: readonly Step[]): Violation {
  const { key, value, version = '' } = state;
  const isTooEarly = unmet === undefined && isSuperseded !== true;
  const isRelated = ({ start, conditions, writes }: Step): boolean =>
    isTooEarly
      ? conditions.some((one) => one.key === key && one.version === version)
      : start < step.end && writes.some((one) => one.key === key);
  const related = steps
    .filter((other) => other !== step && other.repeats !== true && (!isTooEarly || isRequired(other)))
    .filter(isRelated)
    .slice(-RELATED_OPERATIONS_MAX)
    .map(({ operation }) => operation);
  const held = `${describeValue(value)}${version === '' ? '' : ` (${version})`}`;
  const cause = isTooEarly
    ? `it overwrites ${held} before all calls that observed it, of which the last is ${describe(related.at(-1)!)}`
    : `the key is ${held} at that point${isSuperseded ? ', and a write at ONE must not undo a later write' : ''}`;
  const explanation = `no serial order includes ${describe(step.operation)}. In the longest order found, ${cause}`;
  return { key, explanation, operations: [step.operation, ...related] };
}
