import { compareIn, type KeyPage, type KeyRange } from '../../../src/core/scan/key-range.js';
import { isInRange } from '../../core/scan/in-range.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';

/** Implements `Store.list` (src/ports/store.ts) over a map of records. */
export function listRecords(records: ReadonlyMap<string, ReplicaRecord>, range: KeyRange, limit: number): KeyPage {
  const inOrder = [...records].filter(([key]) => isInRange(key, range)).sort(([a], [b]) => compareIn(range, a, b));
  const looked = inOrder.slice(0, limit);
  return {
    keys: looked.filter(([, { state }]) => state !== null && state.value !== null).map(([key]) => key),
    deleted: looked.filter(([, { state }]) => state?.value === null).map(([key, { accepted }]) => ({ key, accepted })),
    through: inOrder.length > limit ? looked.at(-1)![0] : null,
  };
}
