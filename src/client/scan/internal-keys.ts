/** Leaves index entries (collections/indexes/index-keys.ts) and transaction results out of a collection's listings. */
import { RESULT_PREFIX } from '../../core/access/result-keys.js';
import type { PagePlan } from './page-plan.js';

/** Starts with the highest code point, so that the index keys follow a collection's values. A stored format. */
export const INDEX_MARK = '\u{10FFFF}index/';
/** Sorts after every index ID. */
const AFTER_INDEX_IDS = '~';

export function isInternalKey(key: string): boolean {
  return key.includes(INDEX_MARK) || key.startsWith(RESULT_PREFIX);
}

export function isOmitted({ omitsInternalKeys }: PagePlan, key: string): boolean {
  return omitsInternalKeys === true && isInternalKey(key);
}

/** Moves a position that lies among the omitted keys of an index past all of them. */
export function pastOmitted(plan: PagePlan, position: string): string {
  if (!isOmitted(plan, position) || !position.includes(INDEX_MARK)) return position;
  const start = position.slice(0, position.indexOf(INDEX_MARK) + INDEX_MARK.length);
  return plan.range.reverse ? start : start + AFTER_INDEX_IDS;
}
