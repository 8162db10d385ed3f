/** Estimates the remaining work of a rebalance. */
import { withNextPhase, type Layout } from './rebalance-plan.js';

/** The fraction of a rebalance step spent on the bulk copy. The rest is the final catch-up. */
const BULK_COPY_WORK_SHARE = 0.9;

/** Returns the remaining work in rebalance steps. `moved` is the progress of the current phase, from 0 to 1. */
export function workLeft(layout: Layout, moved: number): number {
  let left = workOfCurrentPhase(layout) * (1 - moved);
  for (let next = layout; next.goal !== null || next.move !== null;) {
    next = withNextPhase(next);
    left += workOfCurrentPhase(next);
  }
  return left;
}

function workOfCurrentPhase({ move }: Layout): number {
  if (move === null) return 0;
  return move.isSettling ? 1 - BULK_COPY_WORK_SHARE : BULK_COPY_WORK_SHARE;
}
