import { Validation } from '../../../src/node/transaction/validation.js';

/**
 * Makes coordinators lock every key during `run`, as they do after repeated failed validations.
 */
export function withLockedChecks<T>(run: () => T): T {
  const divide = Object.getOwnPropertyDescriptor(Validation.prototype, 'divide')!;
  Validation.prototype.divide = (items) => ({ locked: items, checked: [] });
  try {
    return run();
  } finally {
    Object.defineProperty(Validation.prototype, 'divide', divide);
  }
}
