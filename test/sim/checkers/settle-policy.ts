/** After faults are healed, completes the last policy change and checks that every node adopts it. */
import type { Policy, PolicyState } from '../../../src/core/policy.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { Violation } from './violation.js';

const TRIES = 12;
const TRY_MS = 3_000;
const PAUSE_MS = 500;

export function settlePolicy(cluster: SimCluster, keys: readonly string[]): Policy {
  for (let attempt = 0; attempt < TRIES; attempt += 1) {
    const policyStates = cluster.nodes.map(({ policyState }) => policyState!);
    const last = policyStates.reduce((a, b) => (b.epoch > a.epoch || (b.epoch === a.epoch && b.settled) ? b : a));
    if (policyStates.every(({ epoch, settled }) => epoch === last.epoch && settled)) return last.policy;
    if (last.settled) propagatePolicy(cluster, keys);
    else finish(cluster, policyStates.indexOf(last), last);
  }
  const policyStates = cluster.nodes.map(
    ({ name, phase, policyState }) => `${name} ${phase} ${JSON.stringify(policyState)}`,
  );
  throw new Violation('a healed cluster agrees on its policy', policyStates.join(', '));
}

function finish(cluster: SimCluster, at: number, { policy }: PolicyState): void {
  let isOver = false;
  cluster.nodes[at]!.changePolicy(policy, ({ phase }) => {
    isOver ||= phase === 'done' || phase === 'refused';
  });
  cluster.run(cluster.scheduler.nowMs + TRY_MS, () => isOver);
  // Wait before retrying: a policy change is refused while a restarted node is still considered down.
  cluster.run(cluster.scheduler.nowMs + PAUSE_MS);
}

/**
 * Propagates the new consistency policy by sending reads. Nodes exchange policies when a message between them carries
 * an outdated policy version.
 */
function propagatePolicy(cluster: SimCluster, keys: readonly string[]): void {
  for (const node of cluster.nodes) {
    for (const key of keys)
      node.execute({ kind: 'get', key, level: 'ALL', timeoutMs: 500, allowStale: false }, () => undefined);
  }
  cluster.run(cluster.scheduler.nowMs + 500);
}
