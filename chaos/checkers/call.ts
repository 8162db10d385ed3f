/**
 * Converts one key's operations into calls for the linearizability search. A required call must appear in the order
 * that the search finds; an optional call, such as a timed-out write, may be left out.
 */
import { groupBy, isFailedCondition, isLinearizable, isMutation, mayHaveApplied, type Operation } from './operation.js';

export interface Call {
  readonly operation: Operation;
  readonly start: number;
  /** When the call completed, or Infinity if it may take effect at any later time, as a timed-out write may. */
  readonly end: number;
  /** True if the linearization must include the call. An optional call may apply any time after its start, or never. */
  readonly binding: boolean;
  /** True if the call observes the register without changing it. */
  readonly isReadOnly: boolean;
}

/**
 * Returns one key's calls, sorted by start. Calls with a linearizable receipt are required. Mutations with an unknown
 * outcome or a weaker receipt are optional (docs/protocol.md rule 12). Definite failures and weaker reads are omitted.
 * Attempts with the same operation id form one call, from the first invocation to the first response.
 */
export function callsOf(operations: readonly Operation[]): Call[] {
  const reads = operations.filter((one) => !isMutation(one) && one.outcome === 'ok' && isLinearizable(one));
  const mutations = operations.filter((one) => isMutation(one) && (one.outcome !== 'fail' || isFailedCondition(one)));
  const attempts = groupBy(mutations, (one) => (one.op === undefined ? one : attemptGroupKey(one)));
  const calls = [...reads.map((read) => toCall(read, true)), ...[...attempts.values()].map(mergeAttempts)];
  return calls.sort((a, b) => a.start - b.start);
}

/** Groups attempts by operation id and payload. Reusing an id with another payload is a separate call (OP_MISMATCH). */
export function attemptGroupKey({ op, kind, value, expect, expectValue, by, min, max }: Operation): string {
  return JSON.stringify([op, kind, by === undefined ? value : [by, min, max], expect, expectValue]);
}

/**
 * Moves the start time of each repeated write back to that of its first attempt that may have applied, because the
 * repeat reports the effect of that attempt.
 */
export function withReplaysBackdated(operations: readonly Operation[]): Operation[] {
  const starts = new Map<string, Pick<Operation, 'start' | 'startMs'>>();
  return operations.map((one) => {
    if (one.op === undefined || !mayHaveApplied(one)) return one;
    const name = attemptGroupKey(one) + one.key;
    const first = starts.get(name);
    if (first === undefined) starts.set(name, { start: one.start, startMs: one.startMs });
    return first === undefined ? one : { ...one, ...first };
  });
}

function mergeAttempts(group: readonly Operation[]): Call {
  const strongest = group.reduce((best, attempt) => (evidenceRank(attempt) > evidenceRank(best) ? attempt : best));
  const start = Math.min(...group.map((attempt) => attempt.start));
  const same = group.filter((attempt) => evidenceRank(attempt) === evidenceRank(strongest));
  return {
    ...toCall(strongest, evidenceRank(strongest) >= 2),
    start,
    end: evidenceRank(strongest) >= 2 ? Math.min(...same.map(({ end }) => end)) : Infinity,
  };
}

/**
 * Ranks attempts of one operation by how much their outcome proves: 3 for a linearizable success, 2 for a failed
 * condition, 1 for a non-linearizable success and 0 for an unknown outcome.
 */
function evidenceRank(attempt: Operation): number {
  if (isFailedCondition(attempt)) return 2;
  if (attempt.outcome !== 'ok') return 0;
  return isLinearizable(attempt) ? 3 : 1;
}

function toCall(operation: Operation, binding: boolean): Call {
  const isReadOnly = !isMutation(operation) || operation.outcome === 'fail';
  return { operation, start: operation.start, end: binding ? operation.end : Infinity, binding, isReadOnly };
}
