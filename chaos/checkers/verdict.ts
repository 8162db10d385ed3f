/** The result types of the checkers. */
import { byKey, type Operation } from './operation.js';

/** `undecided` means that the search budget ran out or nothing could be checked. It is not a pass. */
export type Outcome = 'valid' | 'invalid' | 'undecided';

/**
 * An operation's part in a linearizability violation: it has the impossible result (`offending`), conflicts with that
 * result (`needed`), may or may not have applied (`possible`), or is unrelated (`bystander`).
 */
export type Role = 'offending' | 'needed' | 'possible' | 'bystander';

export interface WindowOperation {
  readonly operation: Operation;
  readonly role: Role;
}

/** The shortest non-linearizable window of one key's history. */
export interface Counterexample {
  readonly key: string;
  /** The key's assumed state before the first operation of the counterexample. */
  readonly before: 'absent' | 'any value';
  readonly operations: readonly WindowOperation[];
}

export interface Violation {
  readonly key: string;
  readonly explanation: string;
  readonly operations: readonly Operation[];
  readonly counterexample?: Counterexample;
}

export interface Verdict {
  readonly checker: string;
  readonly verdict: Outcome;
  /** Number of operations checked (the convergence checker counts keys instead). If 0, the verdict proves nothing. */
  readonly checkedOperations: number;
  readonly violations: readonly Violation[];
  /** Keys for which the linearizability search reached its state limit without an answer. */
  readonly undecidedKeys: readonly string[];
}

export function verdictOf(
  checker: string,
  checkedOperations: number,
  violations: readonly Violation[],
  undecidedKeys: readonly string[] = [],
): Verdict {
  const verdict = violations.length > 0 ? 'invalid' : undecidedKeys.length > 0 ? 'undecided' : 'valid';
  return { checker, verdict, checkedOperations, violations, undecidedKeys };
}

/** A checker's result for one key. */
export interface Finding {
  /** Number of operations checked. */
  readonly checked: number;
  readonly violations: readonly Omit<Violation, 'key'>[];
}

/** Runs `judge` on each key separately and combines the results. */
export function verdictByKey(
  checker: string,
  operations: readonly Operation[],
  judge: (ofKey: readonly Operation[], key: string) => Finding,
): Verdict {
  const findings = [...byKey(operations)].map(([key, ofKey]) => ({ key, ...judge(ofKey, key) }));
  const checked = findings.reduce((sum, finding) => sum + finding.checked, 0);
  const violations = findings.flatMap(({ key, violations: found }) => found.map((one) => ({ key, ...one })));
  return verdictOf(checker, checked, violations);
}
