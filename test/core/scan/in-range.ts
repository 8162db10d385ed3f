import { compareKeys, type KeyRange } from '../../../src/core/scan/key-range.js';

/** The reference definition of range membership, used by fake stores and clusters. */
export function isInRange(key: string, { from, to }: KeyRange): boolean {
  return compareKeys(key, from) >= 0 && (to === '' || compareKeys(key, to) < 0);
}
