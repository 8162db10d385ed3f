/** Detects histories that the checkers would accept no matter what the store had returned. */
import type { Operation } from './operation.js';
import type { Verdict } from './verdict.js';

/** The checkers that can detect a stale read or a lost write. */
const ORDER_CHECKERS = new Set([
  'linearizability',
  'serializability',
  'read-your-writes',
  'monotonic-reads',
  'lost-writes',
]);

/** Returns why the history proves nothing, or undefined if it was checked. */
export function coverageProblem(operations: readonly Operation[], verdicts: readonly Verdict[]): string | undefined {
  if (operations.length === 0) return 'The history is empty. Make calls through the client that recordHistory returns.';
  const succeeded = operations.filter(({ outcome }) => outcome === 'ok');
  if (succeeded.length === 0) return 'No operation succeeded, so there was nothing to check.';
  const reads = succeeded.filter(({ kind }) => kind === 'get' || kind === 'snapshot');
  if ((reads.length > 0 ? reads : succeeded).every(claimsNothing)) {
    return (
      `No ${reads.length > 0 ? 'read' : 'write'} has a receipt, so there was no guarantee to check. ` +
      'To check linearizability, add "receipt":{"guarantee":"linearizable"} to each "ok" event.'
    );
  }
  if (verdicts.some(({ checker, checkedOperations }) => ORDER_CHECKERS.has(checker) && checkedOperations > 0)) {
    return undefined;
  }
  return (
    'No operation was linearizable, a read in a session or a final read, so any stale value would have passed. ' +
    'Use QUORUM under PC/EC or PA/EC, a conditional write, or a session.'
  );
}

function claimsNothing({ receipt, session, final }: Operation): boolean {
  return receipt === undefined && session === undefined && !final;
}
