/** Checks that each version has one value and one writer, and is replaced by at most one compare-and-set. */
import { describe, groupBy, isAcknowledged, isMutation, writtenValue, type Operation } from './operation.js';
import { verdictByKey, type Finding, type Verdict } from './verdict.js';

/** Checks that each version of a key has one value and was written by one mutation. */
export function checkVersionValues(operations: readonly Operation[]): Verdict {
  return verdictByKey('version-values', operations, (ofKey) => {
    const answered = ofKey.filter(({ outcome, version }) => outcome === 'ok' && version !== undefined);
    const violations = [...groupBy(answered, ({ version }) => version)].flatMap(([version, named]) => [
      ...findMismatchesWithFirst(
        named.filter((one) => writtenValue(one) !== undefined),
        (first, one) => writtenValue(first) === writtenValue(one),
        `version ${version} has two values`,
      ),
      ...findMismatchesWithFirst(
        named.filter(isMutation),
        mayShareVersion,
        `version ${version} was created by two different writes`,
      ),
    ]);
    return { checked: answered.length, violations };
  });
}

/** Checks that at most one conditional write succeeds for each expected version. */
export function checkSuccessors(operations: readonly Operation[]): Verdict {
  return verdictByKey('successors', operations, (ofKey) => {
    const conditioned = ofKey.filter(
      (one) => isAcknowledged(one) && one.expect !== undefined && one.expect !== 'absent',
    );
    const violations = [...groupBy(conditioned, ({ expect }) => expect)].flatMap(([expect, successors]) =>
      findMismatchesWithFirst(
        successors,
        isSameOperation,
        `version ${expect} was replaced by two different conditional writes`,
      ),
    );
    return { checked: conditioned.length, violations };
  });
}

/** Two mutations may report the same version if one retries the other, or both are deletes (one may be a no-op). */
function mayShareVersion(a: Operation, b: Operation): boolean {
  return isSameOperation(a, b) || (a.kind === 'delete' && b.kind === 'delete');
}

function isSameOperation(a: Operation, b: Operation): boolean {
  return a.op !== undefined && a.op === b.op;
}

/** Returns a violation for each operation that disagrees with the first one. */
function findMismatchesWithFirst(
  [first, ...others]: readonly Operation[],
  agree: (first: Operation, other: Operation) => boolean,
  problem: string,
): Finding['violations'] {
  return others
    .filter((other) => !agree(first!, other))
    .map((other) => ({
      explanation: `${problem}: ${describe(first!)}; ${describe(other)}`,
      operations: [first!, other],
    }));
}
