/**
 * How much a request counts against a limit on work in flight, in units of one small write. An adaptive limit corrects
 * an error in these weights; they only keep a burst of large requests from overshooting it by much (property 2).
 */

export type WorkKind = 'read' | 'write' | 'commit';

/** The cost of each key of a request. */
export const KEY_COST: Readonly<Record<WorkKind, number>> = { read: 0.5, write: 1, commit: 1.5 };
/** The steps of a request, each of which may take a round trip (property 1). */
export const STEPS: Readonly<Record<WorkKind, number>> = { read: 2, write: 3, commit: 8 };
/** This many items of a page cost as much as the request itself. */
const PAGE_ITEMS_PER_UNIT = 50;

export function pageWorkCost(items: number): number {
  return 1 + items / PAGE_ITEMS_PER_UNIT;
}
