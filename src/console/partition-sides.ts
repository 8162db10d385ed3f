/**
 * Finds the sides of a network partition from the link states that the nodes report. This detects real partitions as
 * well as injected ones.
 */
import type { ClusterLive } from '../core/live/cluster-stats.js';
import type { LevelMetrics, PerLevel, ChartSample } from './api.js';

export type Sides = readonly (readonly string[])[];

/** Groups the reporting nodes that are connected directly or indirectly. The largest group comes first. */
export function sidesOf({ nodes, links }: ClusterLive): Sides {
  const ids = nodes.flatMap(({ node, state }) => (state === 'up' && node !== undefined ? [node] : []));
  const alive = new Set(links.filter(({ state }) => state === 'alive').map(({ node, peer }) => `${node} ${peer}`));
  const remaining = new Set(ids);
  const sides: string[][] = [];
  for (const first of remaining) {
    const side = new Set([first]);
    // Breadth-first search: `side` grows during the iteration.
    for (const node of side) {
      remaining.delete(node);
      for (const peer of remaining) if (alive.has(`${node} ${peer}`) || alive.has(`${peer} ${node}`)) side.add(peer);
    }
    sides.push(ids.filter((id) => side.has(id)));
  }
  return sides.sort((a, b) => b.length - a.length);
}

/** Splits a chart point between the largest side and the other nodes. Returns undefined if there are no others. */
export function splitBySide(
  [largest]: Sides,
  nodes: readonly string[],
  metricsOf: (nodes: readonly string[]) => PerLevel<LevelMetrics>,
): ChartSample['partition'] {
  if (largest === undefined) return undefined;
  const others = nodes.filter((node) => !largest.includes(node));
  return others.length === 0 ? undefined : { largest: metricsOf(largest), others: metricsOf(others) };
}
