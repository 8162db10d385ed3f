/** Checks that a scrub repairs every damaged record of a healed cluster (docs/protocol.md invariant 14). */
import type { ScrubStep } from '../../../src/core/live/damage-stats.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { SimNode } from '../cluster/sim-node.js';
import { Violation } from './violation.js';

const SCRUB_MS = 30_000;
/** A scrub can meet a rebalance's cleanup, or a ballot that is still ahead of the clocks. */
const SCRUBS_MAX = 3;

export function checkDamageRepaired(cluster: SimCluster): void {
  for (const node of cluster.nodes) {
    let step = scrub(cluster, node);
    for (let scrubs = 1; step?.damaged !== 0 && scrubs < SCRUBS_MAX; scrubs += 1) step = scrub(cluster, node);
    if (step?.phase !== 'done' || step.damaged > 0)
      throw new Violation('damaged records are repaired', `${node.name}: ${JSON.stringify(step)}`);
  }
}

function scrub(cluster: SimCluster, node: SimNode): ScrubStep | undefined {
  let last: ScrubStep | undefined;
  node.scrub((step) => (last = step));
  cluster.run(cluster.scheduler.nowMs + SCRUB_MS, () => last !== undefined && last.phase !== 'reading');
  return last;
}
