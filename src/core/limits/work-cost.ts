/**
 * How much a request counts against a limit on work in flight, in units of one small write. A request with more steps
 * counts less than its CPU time suggests, because it also stays in flight longer. An adaptive limit corrects an error
 * in these weights; they only keep a sudden change in the kind of requests from overshooting it by much.
 */

export const READ_COST = 0.5;
export const WRITE_COST = 1;
export const IDEMPOTENT_WRITE_COST = 1.5;
export const COMMIT_COST_PER_KEY = 1.5;
const PAGE_ITEMS_PER_UNIT = 50;

export function pageWorkCost(items: number): number {
  return 1 + items / PAGE_ITEMS_PER_UNIT;
}
