/**
 * Checks that each operation applies at most once: its id has one version, and an overwritten value never reappears.
 */
import { attemptGroupKey } from './call.js';
import { ComputedValues } from './increment-read-matching.js';
import {
  describe,
  groupBy,
  isAcknowledged,
  isFailedCondition,
  isLinearizable,
  isMutation,
  type Operation,
} from './operation.js';
import { verdictByKey, type Finding, type Verdict } from './verdict.js';

export function checkEffectOnce(operations: readonly Operation[]): Verdict {
  return verdictByKey('effect-once', operations, (ofKey) => {
    const answered = ofKey.filter((one) => one.outcome === 'ok' || isFailedCondition(one));
    const violations = [
      ...findRepeatedEffects(answered),
      ...findConflictingSums(answered),
      ...resurrectedValues(ofKey),
    ];
    return { checked: answered.length, violations };
  });
}

/** Finds increments whose replay returned another sum. A replay with a weaker receipt has no version to compare. */
function findConflictingSums(answered: readonly Operation[]): Finding['violations'] {
  const named = answered.filter(({ by, op, value }) => by !== undefined && op !== undefined && value !== undefined);
  return [...groupBy(named, attemptGroupKey).values()].flatMap(([first, ...replays]) => {
    const other = replays.find(({ value }) => value !== first!.value);
    if (other === undefined) return [];
    const explanation = `operation ${other.op} returned two sums: ${describe(first!)}; ${describe(other)}`;
    return [{ explanation, operations: [first!, other] }];
  });
}

/** Finds operation ids that created several versions, or that both applied and reported a failed condition. */
function findRepeatedEffects(answered: readonly Operation[]): Finding['violations'] {
  // Ignore results that no majority confirmed: they may come from an uncommitted attempt that a retry later replaced.
  const strong = answered.filter((one) => !mayBeUncommitted(one));
  const byId = groupBy(strong, (one) => (isMutation(one) ? one.op : one.writer));
  return [...byId].flatMap(([id, shown]) => {
    const took = shown.filter((one) => one.outcome === 'ok' && one.version !== undefined);
    const versions = [...new Set(took.map(({ version }) => version))];
    const refused = shown.find((one) => one.outcome === 'fail');
    if (versions.length > 1) {
      const explanation = `operation ${id} was applied more than once, creating ${versions.length} versions: ${versions.join(', ')}`;
      return [{ explanation, operations: took }];
    }
    if (refused === undefined || took.length === 0) return [];
    const explanation = `operation ${id} took effect, but the client was told that its condition failed`;
    return [{ explanation, operations: [took[0]!, refused] }];
  });
}

/** Returns whether the result may reflect a write that no majority committed. */
function mayBeUncommitted(one: Operation): boolean {
  if (isMutation(one))
    return one.outcome === 'ok' && one.receipt?.guarantee === 'eventual' && one.receipt.degraded === true;
  return !isLinearizable(one) && !one.final;
}

/** Finds values that were written once, observed, overwritten and then read again. */
function resurrectedValues(ofKey: readonly Operation[]): Finding['violations'] {
  const overwrites = ofKey.filter((one) => isAcknowledged(one) && isLinearizable(one) && one.kind !== 'delete');
  const reads = ofKey.filter(
    (one) => one.kind === 'get' && one.outcome === 'ok' && isLinearizable(one) && typeof one.value === 'string',
  );
  const written = countWritersByValue(ofKey);
  const computed = new ComputedValues(ofKey);
  const firstSeen = new Map<string, Operation>();
  for (const one of [...reads, ...overwrites].sort((a, b) => a.end - b.end)) {
    if (typeof one.value === 'string' && !firstSeen.has(one.value)) firstSeen.set(one.value, one);
  }
  return reads.flatMap((read) => {
    const first = firstSeen.get(read.value!)!;
    if (written.get(read.value!) !== 1) return [];
    const between = overwrites.find((one) => one.value !== read.value && first.end < one.start && one.end < read.start);
    if (between === undefined || computed.claim(read)) return [];
    const explanation = `${describe(read)}: the value was overwritten by ${describe(between)} and came back`;
    return [{ explanation, operations: [first, between, read] }];
  });
}

/** Counts the operations that wrote each value. Attempts with the same operation id count once. */
function countWritersByValue(ofKey: readonly Operation[]): Map<string, number> {
  const writers = new Map<string, Set<string>>();
  for (const one of ofKey) {
    if (!isMutation(one) || typeof one.value !== 'string') continue;
    const ids = writers.get(one.value) ?? new Set();
    writers.set(one.value, ids.add(one.op ?? `#${one.index}`));
  }
  return new Map([...writers].map(([value, ids]) => [value, ids.size]));
}
