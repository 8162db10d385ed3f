/**
 * Checks that each key is a linearizable register: all operations with a linearizable receipt must fit one order that
 * respects real time. Weaker writes and unknown outcomes may be included or omitted (docs/protocol.md rule 12).
 */
import { callsOf } from './call.js';
import { tryLinearize } from './key-linearizability.js';
import { shrinkToCounterexample } from './shrink-counterexample.js';
import { byKey, describe, type Operation } from './operation.js';
import { versionFacts } from './version-facts.js';
import { verdictOf, type Counterexample, type Verdict, type Violation } from './verdict.js';

/**
 * Default limit on the states that the linearizability search visits per key; reaching it takes 5 to 30 seconds. Large
 * states count as several, which also limits memory to a few hundred megabytes.
 */
export const SEARCH_BUDGET_DEFAULT = 300_000;

export function checkLinearizability(
  operations: readonly Operation[],
  options: { readonly budget?: number | undefined } = {},
): Verdict {
  const violations: Violation[] = [];
  const undecided: string[] = [];
  let checked = 0;
  for (const [key, ofKey] of byKey(operations)) {
    const calls = callsOf(ofKey);
    checked += calls.filter(({ binding }) => binding).length;
    const facts = versionFacts(ofKey);
    const { outcome } = tryLinearize(calls, facts, 'absent', options.budget ?? SEARCH_BUDGET_DEFAULT);
    if (outcome === 'undecided') undecided.push(key);
    if (outcome === 'invalid') violations.push(violationOf(shrinkToCounterexample(key, calls, facts, 'absent')));
  }
  return verdictOf('linearizability', checked, violations, undecided);
}

function violationOf(counterexample: Counterexample): Violation {
  const shown = counterexample.operations.filter(({ role }) => role === 'offending' || role === 'needed');
  const offending = shown.find(({ role }) => role === 'offending')!.operation;
  const before = counterexample.before === 'absent' ? 'beginning with an absent key' : 'whatever the key held before';
  const others =
    shown.length === 1
      ? 'this result cannot be explained by any write'
      : `this operation and ${shown.length - 1} others have no linearizable order`;
  return {
    key: counterexample.key,
    explanation: `${describe(offending)}: ${others}, ${before}`,
    operations: shown.map(({ operation }) => operation),
    counterexample,
  };
}
