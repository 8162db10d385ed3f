import type { Arc } from '../../src/core/placement/ring.js';

const known = new Map<string, Arc>();

/** Returns a cached hash ring range (arc) stored on these replicas, with no rebalance in progress. */
export function arcOf(replicas: readonly string[]): Arc {
  const name = replicas.join(' ');
  const arc = known.get(name) ?? { replicas, learners: [], group: replicas.toSorted().join(' ') };
  known.set(name, arc);
  return arc;
}
