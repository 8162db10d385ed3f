import type { ReplicaRecord } from '../../../src/core/register/register.js';
import { compareIn, isInRange, type KeyRange } from '../../../src/core/scan/key-range.js';
import type { RangePage } from '../../../src/ports/store.js';

/** Implements `Store.range` (src/ports/store.ts) over a map of records. */
export function listRecords(records: ReadonlyMap<string, ReplicaRecord>, range: KeyRange, limit: number): RangePage {
  const inOrder = [...records].filter(([key]) => isInRange(key, range)).sort(([a], [b]) => compareIn(range, a, b));
  const entries = inOrder.slice(0, limit).map(([key, record]) => ({ key, record }));
  return { entries, through: inOrder.length > limit ? entries.at(-1)!.key : null };
}
