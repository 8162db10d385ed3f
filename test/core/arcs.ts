import type { Arc } from '../../src/core/ring.js';

const known = new Map<string, Arc>();

/** Returns a cached hash ring range (arc) stored on these replicas, with no rebalance in progress. */
export function arcOf(homes: readonly string[]): Arc {
  const name = homes.join(' ');
  const arc = known.get(name) ?? { homes, learners: [], group: homes.toSorted().join(' ') };
  known.set(name, arc);
  return arc;
}
