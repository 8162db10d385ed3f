/** Checks the keys that a scan returned. */
import { compareInScanOrder, isInRange, type KeyRange } from '../../../src/core/scan/key-range.js';
import { Violation } from './violation.js';

/** Throws unless `shown` is in order, within the range, and has each `lasting` key of the range exactly once. */
export function checkScan(range: KeyRange, shown: readonly string[], lasting: readonly string[]): void {
  const result = `the scan of ${JSON.stringify(range)} returned ${shown.join()}`;
  const twice = shown.find((key, at) => shown.indexOf(key) !== at);
  if (twice !== undefined) throw new Violation('a scan returns no key twice', `key ${twice} is repeated: ${result}`);
  const missing = lasting.find((key) => isInRange(key, range) && !shown.includes(key));
  if (missing !== undefined)
    throw new Violation('a scan returns every key that exists throughout', `key ${missing} is missing: ${result}`);
  if (shown.some((key, at) => at > 0 && compareInScanOrder(range, key, shown[at - 1]!) < 0))
    throw new Violation('a scan returns keys in order', result);
  if (shown.some((key) => !isInRange(key, range))) throw new Violation('a scan stays within its range', result);
}
