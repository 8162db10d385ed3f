/** Checks that a value does not reappear after a linearizable delete. */
import { describe, isAcknowledged, isLinearizable, type Operation } from './operation.js';
import { verdictByKey, type Verdict } from './verdict.js';
import { VersionOrder } from './version-order.js';

export function checkDeletedKeys(operations: readonly Operation[]): Verdict {
  return verdictByKey('deleted-keys', operations, (ofKey) => {
    const order = new VersionOrder(ofKey);
    const deletes = ofKey.filter((one) => one.kind === 'delete' && isAcknowledged(one) && isLinearizable(one));
    const reads = ofKey.filter(
      (one) =>
        one.kind === 'get' &&
        one.outcome === 'ok' &&
        typeof one.value === 'string' &&
        (isLinearizable(one) || one.final),
    );
    const violations = reads.flatMap((read) => {
      const existedBy = read.version === undefined ? Infinity : order.existedBy(read.version);
      const removal = deletes.find((one) => existedBy < one.start && one.end < read.start);
      if (removal === undefined) return [];
      const explanation = `${describe(read)} returned a value that was deleted before the read began, by ${describe(removal)}`;
      return [{ explanation, operations: [removal, read] }];
    });
    return { checked: deletes.length, violations };
  });
}
