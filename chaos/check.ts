/** Runs all consistency checkers over a recorded history of client operations. */
import { withReplaysBackdated } from './checkers/call.js';
import { checkConvergence, type ReplicaDump } from './checkers/convergence.js';
import { coverageProblem } from './checkers/coverage.js';
import { checkDefiniteFailures } from './checkers/definite-failures.js';
import { checkDeletedKeys } from './checkers/deleted-keys.js';
import { checkEffectOnce } from './checkers/effect-once.js';
import { checkLinearizability } from './checkers/linearizability.js';
import { checkLostWrites, type DiscardedWrite } from './checkers/lost-writes.js';
import { isTransactional, keysOf, pairOperations, withoutWeakVersion, type Operation } from './checkers/operation.js';
import type { AsyncWriteLimits } from './checkers/async-writes.js';
import { checkReceipts, type DurableCopies } from './checkers/receipts.js';
import { checkMonotonicReads, checkReadYourWrites } from './checkers/session-guarantees.js';
import { checkSuccessors, checkVersionValues } from './checkers/version-values.js';
import { checkOptions, type OptionNames } from '../src/core/options/option-names.js';
import type { Outcome, Verdict } from './checkers/verdict.js';
import type { HistoryEvent } from './history.js';

export type { Counterexample, Outcome, Verdict, Violation } from './checkers/verdict.js';
import { checkSerializability } from './checkers/transactions/serializability.js';
import { isolationEnds, splitHistory, type SplitHistory } from './checkers/transactions/split-history.js';

export interface CheckOptions {
  /** The search states allowed for each key, or each group of keys that transactions connect. Default: 300,000. */
  readonly budget?: number;
  /** The replication factor. If omitted, the acknowledgement counts and guarantees in receipts are not validated. */
  readonly replicas?: number;
  /** For each written version, the replicas that had it on disk when the write was acknowledged. */
  readonly copies?: readonly DurableCopies[];
  /** Writes that the cluster reported as discarded by conflict resolution. The checkers do not count them as lost. */
  readonly discarded?: readonly DiscardedWrite[];
  /** Each node's records after healing and repair. If omitted, convergence is not checked. */
  readonly dumps?: readonly ReplicaDump[];
  /** Returns the node ids of a key's replicas. Default: every node in `dumps`. */
  readonly replicasOf?: (key: string) => readonly string[];
  /**
   * Set this if the whole history ran under PC/EC on Fulcrum's own nodes, all newer than release 0.6.0. A write at ONE
   * must then weaken no other call. If omitted, it counts as a last-writer-wins write.
   */
  readonly asyncWrites?: AsyncWriteLimits | undefined;
}

const CHECK_OPTION_NAMES: OptionNames<CheckOptions> = {
  budget: true,
  replicas: true,
  copies: true,
  discarded: true,
  dumps: true,
  replicasOf: true,
  asyncWrites: true,
};

export interface CheckResult {
  /** `invalid` if any checker found a violation; otherwise `undecided` if a checker gave up or nothing was checked. */
  readonly verdict: Outcome;
  /** Why the verdict is `undecided` although every checker finished. */
  readonly reason?: string;
  readonly operations: number;
  readonly keys: number;
  readonly outcomes: { readonly ok: number; readonly fail: number; readonly unknown: number };
  readonly verdicts: readonly Verdict[];
}

/**
 * Checks a history against the guarantees that its receipts claim. The result is deterministic. Assert that the verdict
 * is `valid`, because `undecided` proves nothing.
 *
 * @throws INVALID_ARGUMENT if an option is unknown or the invocations and completions cannot be paired.
 * @example
 * ```ts
 * const result = check(db.history, { replicas: 3 });
 * assert.equal(result.verdict, 'valid', renderVerdicts(result));
 * ```
 */
export function check(history: readonly HistoryEvent[], options: CheckOptions = {}): CheckResult {
  checkOptions('check', options, CHECK_OPTION_NAMES);
  const operations = pairOperations(history);
  const { budget, discarded, replicas, copies, asyncWrites } = options;
  const split = splitHistory(operations, asyncWrites);
  const { committed } = split;
  const perKey = withReplaysBackdated(split.perKey);
  const normalized = perKey.map(withoutWeakVersion);
  const needsSerialOrder = operations.some(isTransactional) || split.isolated.size > 0;
  const ends = asyncWrites === undefined ? isolationEnds(operations) : [];
  const verdicts = [
    checkLinearizability(
      normalized.filter(({ key }) => !committed.has(key)),
      { budget },
    ),
    ...(needsSerialOrder ? [checkTransactions(history, ends, split, budget)] : []),
    checkReadYourWrites(perKey),
    checkMonotonicReads(perKey),
    checkLostWrites(normalized, { discarded, asyncWrites }),
    checkEffectOnce(perKey),
    checkDefiniteFailures(perKey),
    checkDeletedKeys(perKey),
    checkVersionValues(perKey),
    checkSuccessors(perKey),
  ];
  if (replicas !== undefined) {
    verdicts.push(checkReceipts(operations, { replicas, copies, hasNoLwwWrites: asyncWrites !== undefined }));
  }
  if (options.dumps !== undefined) verdicts.push(checkConvergence(options.dumps, options.replicasOf));
  const result = {
    verdict: overallOutcome(verdicts),
    operations: operations.length,
    keys: new Set(operations.flatMap(keysOf)).size,
    outcomes: {
      ok: countWithOutcome(operations, 'ok'),
      fail: countWithOutcome(operations, 'fail'),
      unknown: countWithOutcome(operations, 'unknown'),
    },
    verdicts,
  };
  return undecidedIf(result, coverageProblem(operations, verdicts));
}

/**
 * Checks the history for serializability. The check skips keys that may have had a last-writer-wins write, so if a
 * key's first such write is unanswered, the history before that write is checked too. `ends` has the
 * positions of those writes.
 */
function checkTransactions(
  history: readonly HistoryEvent[],
  ends: readonly number[],
  split: SplitHistory,
  budget: number | undefined,
): Verdict {
  const whole = checkSerializability(split, budget);
  for (const end of whole.verdict === 'invalid' ? [] : ends) {
    const prefix = history.toSorted((a, b) => a.time - b.time).slice(0, end);
    const verdict = checkSerializability(splitHistory(pairOperations(prefix)), budget);
    if (verdict.verdict === 'invalid') return verdict;
  }
  return whole;
}

/** Changes a `valid` verdict to `undecided` if `reason` is set. The reason says why the run proves nothing. */
export function undecidedIf(result: CheckResult, reason: string | undefined): CheckResult {
  return reason === undefined || result.verdict !== 'valid' ? result : { ...result, verdict: 'undecided', reason };
}

/** Returns the result with one more checker's verdict included. */
export function withVerdict({ reason, ...result }: CheckResult, verdict: Verdict): CheckResult {
  const verdicts = [...result.verdicts, verdict];
  return undecidedIf({ ...result, verdict: overallOutcome(verdicts), verdicts }, reason);
}

function overallOutcome(verdicts: readonly Verdict[]): Outcome {
  const verdictKinds = new Set(verdicts.map(({ verdict }) => verdict));
  return verdictKinds.has('invalid') ? 'invalid' : verdictKinds.has('undecided') ? 'undecided' : 'valid';
}

function countWithOutcome(operations: readonly Operation[], outcome: Operation['outcome']): number {
  return operations.filter((one) => one.outcome === outcome).length;
}

/** Formats a result as a text table with one row per checker, followed by each checker's first violation. */
export function renderVerdicts(result: CheckResult): string {
  const { ok, fail, unknown } = result.outcomes;
  const rows = [['checker', 'verdict', 'checked', 'violations'], ...result.verdicts.map(rowOf)];
  const widths = [0, 1, 2, 3].map((column) => Math.max(...rows.map((row) => row[column]!.length)));
  const lines = rows.map((row) =>
    row.map((cell, column) => (column < 2 ? cell.padEnd(widths[column]!) : cell.padStart(widths[column]!))).join('  '),
  );
  const reasons = result.verdicts.flatMap(({ checker, violations, undecidedKeys }) => [
    ...violations.slice(0, 1).map(({ key, explanation }) => `${checker}: key ${JSON.stringify(key)}: ${explanation}`),
    ...(undecidedKeys.length > 0
      ? [
          `${checker}: ${undecidedKeys.length} keys exceeded the search budget; the first is ${JSON.stringify(undecidedKeys[0])}`,
        ]
      : []),
  ]);
  if (result.reason !== undefined) reasons.push(result.reason);
  const summary = `${result.operations} operations on ${result.keys} keys: ${ok} ok, ${fail} failed, ${unknown} unknown. Verdict: ${result.verdict}.`;
  return [...lines, '', ...reasons, ...(reasons.length > 0 ? [''] : []), summary, ''].join('\n');
}

function rowOf({ checker, verdict, checkedOperations, violations }: Verdict): string[] {
  const label = verdict === 'valid' && checkedOperations === 0 ? 'unchecked' : verdict;
  return [checker, label, String(checkedOperations), String(violations.length)];
}
