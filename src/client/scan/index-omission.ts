/** Leaves the keys of indexes out of a collection's listings (collections/indexes/index-keys.ts). */
import type { PagePlan } from './page-plan.js';

/** Starts with the highest code point, so that the index keys follow a collection's values. A stored format. */
export const INDEX_MARK = '\u{10FFFF}index/';
/** Sorts after every index ID. */
const AFTER_INDEX_IDS = '~';

export function isOmitted({ omitsIndexes }: PagePlan, key: string): boolean {
  return omitsIndexes === true && key.includes(INDEX_MARK);
}

/** Moves a position that lies among the omitted keys of an index past all of them. */
export function pastOmitted(plan: PagePlan, position: string): string {
  if (!isOmitted(plan, position)) return position;
  const start = position.slice(0, position.indexOf(INDEX_MARK) + INDEX_MARK.length);
  return plan.range.reverse ? start : start + AFTER_INDEX_IDS;
}
