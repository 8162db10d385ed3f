/** Runs every history checker on a finished run, plus two checks specific to the simulation. */
import { check } from '../../../chaos/check.js';
import type { DiscardedWrite } from '../../../chaos/checkers/lost-writes.js';
import { isLinearizable, pairOperations, type Operation } from '../../../chaos/checkers/operation.js';
import type { AsyncWriteLimits } from '../../../chaos/checkers/async-writes.js';
import type { HistoryEvent } from '../../../chaos/history.js';
import { Violation } from './violation.js';

export interface FinishedRun {
  readonly events: readonly HistoryEvent[];
  /** The replication factor. */
  readonly replicas: number;
  /** The values on disk at the end of the run. */
  readonly lasting: ReadonlySet<string>;
  /** The values that were on a disk at any time. */
  readonly stored: ReadonlySet<string>;
  /** The acknowledged writes that nodes logged as overwritten by a concurrent write. */
  readonly discarded: readonly DiscardedWrite[];
  /**
   * Whether a disk was lost during the run. LWW writes stored only there may then disappear, so the lost-writes checker
   * is ignored. `Lineage` still checks the writes that had other copies.
   */
  readonly hasLost: boolean;
  /** Set if the whole run was under PC/EC, and so had no LWW writes. */
  readonly asyncWrites: AsyncWriteLimits | undefined;
}

/** Checks a run's operation history and throws the first consistency violation found. */
export function checkRunHistory(run: FinishedRun): void {
  const { events, replicas, lasting, stored, discarded, hasLost, asyncWrites } = run;
  const operations = pairOperations(events);
  failuresNeverShow(operations, lasting, stored);
  oneVersionPerWrite(operations);
  for (const { checker, violations, undecidedKeys } of check(events, { replicas, discarded, asyncWrites }).verdicts) {
    if (violations.length > 0 && !(hasLost && asyncWrites === undefined && checker === 'lost-writes'))
      throw new Violation(checker, violations.map(({ explanation }) => explanation).join('\n'));
    if (undecidedKeys.length > 0)
      throw new Violation(`${checker} reaches a verdict`, `undecided keys: ${undecidedKeys.join()}`);
  }
}

/**
 * Checks that no definitely failed write has reached a disk (invariant 7). Consensus decides a failed condition, so a
 * minority may hold that write for a while. Relies on each operation writing a unique value.
 */
function failuresNeverShow(
  operations: readonly Operation[],
  lasting: ReadonlySet<string>,
  stored: ReadonlySet<string>,
): void {
  for (const { kind, outcome, value, code, process } of operations) {
    if (kind === 'get' || outcome !== 'fail' || value == null) continue;
    if (!lasting.has(value) && (code === 'CONDITION_FAILED' || !stored.has(value))) continue;
    throw new Violation(
      'a definitely failed write is never stored',
      `${process} received ${code ?? 'fail'} for ${kind} ${value}, but the value reached a disk`,
    );
  }
}

/** Checks that linearizable operations report a single version for each value (invariant 4). */
function oneVersionPerWrite(operations: readonly Operation[]): void {
  const versions = new Map<string, string>();
  for (const operation of operations) {
    const { kind, outcome, key, version, value } = operation;
    if (outcome !== 'ok' || version === undefined || kind === 'delete' || value == null) continue;
    if (!isLinearizable(operation)) continue;
    const name = `${key} ${version}`;
    const before = versions.get(value);
    if (before !== undefined && before !== name)
      throw new Violation(
        'one version per write',
        `the write of ${value} was reported with two versions: ${before} and ${name}`,
      );
    versions.set(value, name);
  }
}
