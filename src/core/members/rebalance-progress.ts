/** Estimates the remaining work of a rebalance. */
import { withNextPhase, type Layout } from './rebalance-plan.js';

/** The fraction of a rebalance step spent on the bulk copy. The rest is the final catch-up. */
const COPYING = 0.9;

/** Returns the remaining work in rebalance steps. `moved` is the progress of the current phase, from 0 to 1. */
export function workLeft(layout: Layout, moved: number): number {
  let left = workOf(layout) * (1 - moved);
  for (let next = layout; next.goal !== null || next.move !== null;) {
    next = withNextPhase(next);
    left += workOf(next);
  }
  return left;
}

function workOf({ move }: Layout): number {
  if (move === null) return 0;
  return move.isSettling ? 1 - COPYING : COPYING;
}
