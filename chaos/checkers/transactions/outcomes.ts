/** Combines the attempts and look-ups of each transaction into what is known about its outcome. */
import { describe, groupBy, type Operation } from '../operation.js';
import type { Violation } from '../verdict.js';

/** Attempts with one operation id, different writes and unknown outcomes. At most one of them applied. */
export interface ExclusiveAttempts {
  readonly commits: readonly Operation[];
  /** The first response to report that one of them applied. */
  readonly confirmation: Operation | undefined;
}

export interface Outcomes {
  /** The snapshots and distinct commits, each with its final outcome and the interval in which it took effect. */
  readonly transactions: Operation[];
  readonly alternatives: ExclusiveAttempts[];
  /** Responses for one operation id that contradict each other. */
  readonly contradictions: Violation[];
}

export function outcomesOf(operations: readonly Operation[]): Outcomes {
  const transactions = operations.filter((one) => one.kind === 'snapshot' && one.outcome === 'ok');
  const outcomes: Outcomes = { transactions, alternatives: [], contradictions: [] };
  const related = groupBy(operations, (one) =>
    one.kind === 'commit' || one.kind === 'resolve' ? (one.op ?? one) : undefined,
  );
  for (const group of related.values()) addGroup(outcomes, group);
  return outcomes;
}

/**
 * Whether the receipt promises isolation. `quorum` counts too: a transaction reports `quorum` if it is a replay or one
 * key had an LWW write, and its other keys are still isolated.
 */
export function claimsIsolation({ receipt }: Operation): boolean {
  return receipt !== undefined && receipt.guarantee !== 'eventual';
}

function addGroup({ transactions, alternatives, contradictions }: Outcomes, group: readonly Operation[]): void {
  const attempts = group.filter((one) => one.kind === 'commit' && !isReplayOfAnother(one));
  if (attempts.length === 0) return;
  const distinct = [...groupBy(attempts, (one) => (one.retried === true ? one : payloadOf(one))).values()].map(
    mergeAttempts,
  );
  const confirmation = firstToEnd(group.filter(reportsApplied));
  const refusal = group.find((one) => reportsNeverApplied(one) || isRefusedAfter(one, confirmation));
  const acknowledged = distinct.filter(({ outcome }) => outcome === 'ok');
  const unknown = refusal === undefined ? distinct.filter(({ outcome }) => outcome === 'unknown') : [];
  const possible = (acknowledged.length > 0 ? acknowledged : unknown).filter(
    ({ start }) => start < (confirmation?.end ?? Infinity),
  );
  const report = (problem: string, operations: Operation[]): void => {
    const explanation = `transaction ${group[0]!.op} ${problem}: ${operations.map(describe).join('; ')}`;
    contradictions.push({ key: attempts[0]!.items?.[0]?.key ?? '', explanation, operations });
  };
  if (acknowledged.length > 1) report('was applied more than once', acknowledged);
  else if (confirmation && refusal) report('was reported as both applied and not applied', [confirmation, refusal]);
  else if (confirmation && possible.length === 0)
    report('was reported as applied before any attempt could have applied', [confirmation]);
  else if (possible.length > 1) alternatives.push({ commits: possible, confirmation });
  for (const commit of distinct) {
    if (!possible.includes(commit)) {
      transactions.push(commit.outcome === 'unknown' ? { ...commit, outcome: 'fail' } : commit);
    } else if (confirmation === undefined || possible.length > 1) {
      transactions.push(commit);
    } else {
      const { end, endMs, receipt } = confirmation;
      transactions.push({ ...commit, outcome: 'ok', end, endMs, receipt: commit.receipt ?? receipt });
    }
  }
}

/** Merges the attempts of one commit. A replay reports what any earlier attempt did or found. */
function mergeAttempts(attempts: readonly Operation[]): Operation {
  const applying = attempts.filter(({ outcome }) => outcome !== 'fail');
  const succeeded = firstToEnd(applying.filter(({ outcome }) => outcome === 'ok'));
  const refused = firstToEnd(attempts.filter(({ code }) => code === 'CONDITION_FAILED'));
  const answer = succeeded ?? refused;
  if (answer === undefined) return applying[0] ?? attempts[0]!;
  const { start, startMs } = (answer === succeeded ? applying : attempts)[0]!;
  // Take the items from an attempt that reported the sums of its increments. The first answer may be a replay, which
  // has no sums.
  const { items } = applying.find(reportsSums) ?? answer;
  return { ...answer, items, start, startMs };
}

function reportsSums({ items = [] }: Operation): boolean {
  return items.some(({ by, value }) => by !== undefined && value !== undefined);
}

function payloadOf({ items = [] }: Operation): string {
  return items
    .map(({ key, expect, value, ttlMs, keepExpiry, by, min, max }) =>
      JSON.stringify({ key, expect, ttlMs, keepExpiry, ...(by === undefined ? { value } : { by, min, max }) }),
    )
    .sort()
    .join();
}

function isReplayOfAnother({ retried, outcome, op, receipt }: Operation): boolean {
  return retried === true && outcome === 'ok' && op !== undefined && receipt?.replayed === true;
}

function reportsApplied({ kind, outcome, applied }: Operation): boolean {
  return outcome === 'ok' && (kind === 'commit' || applied === true);
}

function reportsNeverApplied({ kind, code, applied, retried }: Operation): boolean {
  return kind === 'resolve' ? applied === false : code === 'CONDITION_FAILED' && retried !== true;
}

/** Whether an increment was refused although a commit with its operation id had already been confirmed. */
function isRefusedAfter({ outOfBounds, start }: Operation, confirmation: Operation | undefined): boolean {
  return outOfBounds === true && start > (confirmation?.end ?? Infinity);
}

function firstToEnd(operations: readonly Operation[]): Operation | undefined {
  return operations.toSorted((a, b) => a.end - b.end)[0];
}
