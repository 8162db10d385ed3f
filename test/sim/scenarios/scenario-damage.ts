/** The scenario commands `damage` and `damaged` (see scenario.ts). */
import type { SimCluster } from '../cluster/sim-cluster.js';

const CHECKPOINT_MS = 10_500;

/** Returns true if it has crashed the node, which empties the node's cache. */
export function damageStored(cluster: SimCluster, key: string, [name = '', how]: readonly string[]): boolean {
  const node = cluster.node(name);
  // A checkpoint brings the record to the store, and keeps the next start from replaying it.
  if (node.running) awaitCheckpoints(cluster);
  if (how !== 'cached') node.crash();
  if (!node.disk.damage(key)) throw new Error(`${name} has no stored record to damage`);
  return how !== 'cached';
}

/** Names the nodes whose stored record of the key is damaged. */
export function describeDamage(cluster: SimCluster, key: string): string {
  awaitCheckpoints(cluster);
  return cluster.nodes.flatMap(({ name, disk }) => (disk.isDamaged(key) ? name : [])).join(' ') || 'none';
}

function awaitCheckpoints(cluster: SimCluster): void {
  cluster.run(cluster.scheduler.nowMs + CHECKPOINT_MS);
}
