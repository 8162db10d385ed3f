/**
 * Checks that no read returns a write that was reported as definitely not applied.
 *
 * One exception: after CONDITION_FAILED, an `eventual` read may return an earlier attempt of the same operation from a
 * replica that accepted it alone and has not yet learned the majority's decision.
 */
import { ComputedValues } from './increment-read-matching.js';
import { describe, isMutation, type Operation } from './operation.js';
import { verdictByKey, type Verdict } from './verdict.js';

export function checkDefiniteFailures(operations: readonly Operation[]): Verdict {
  return verdictByKey('definite-failures', operations, (ofKey) => {
    const failed = ofKey.filter((one) => isMutation(one) && one.outcome === 'fail');
    const reads = ofKey.filter((one) => one.kind === 'get' && one.outcome === 'ok');
    const computed = new ComputedValues(ofKey);
    const violations = failed.flatMap((one) => {
      const read = reads.find(
        (shown) =>
          returnsFailedWrite(shown, one) &&
          !ofKey.some((other) => other.start < shown.end && mayHaveWrittenSame(other, one)) &&
          (shown.writer !== undefined || !computed.claim(shown)),
      );
      if (read === undefined) return [];
      const explanation = `${describe(read)} returned a write that definitely failed: ${describe(one)}`;
      return [{ explanation, operations: [one, read] }];
    });
    return { checked: failed.length, violations };
  });
}

function returnsFailedWrite(read: Operation, failed: Operation): boolean {
  if (failed.code === 'CONDITION_FAILED' && read.receipt?.guarantee === 'eventual' && !read.final) return false;
  if (read.writer !== undefined && failed.op !== undefined) return read.writer === failed.op;
  return typeof failed.value === 'string' && read.value === failed.value;
}

/** Returns whether `other` may have written the value: it did not fail and has the same operation id or value. */
function mayHaveWrittenSame(other: Operation, failed: Operation): boolean {
  if (!isMutation(other) || other.outcome === 'fail') return false;
  return (
    (failed.op !== undefined && other.op === failed.op) || (failed.value !== undefined && other.value === failed.value)
  );
}
