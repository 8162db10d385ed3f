/** Adds damaged records to a plan (docs/protocol.md rule 28). */
import { sameBallot } from '../../../src/core/register/ballot.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { Fault, Plan } from './plan.js';
import { Prng } from './prng.js';

export function withDamage(plan: Plan): Plan {
  const random = new Prng(plan.seed, 'damage');
  const operations = plan.clients.reduce((sum, client) => sum + client.operations, 0);
  const hasOnlyConsensus = random.chance(0.5);
  const damage = (): Fault[] => {
    const [node, after] = [random.pick(plan.nodes), random.below(operations)];
    const fault: Fault = { kind: 'damage', node, after, pick: random.below(1_000), mayBeOnlyCopy: hasOnlyConsensus };
    // A restart empties the cache, and replays the log on the damaged record.
    return random.chance(0.15) ? [fault, { kind: 'crash', nodes: [node], after, forMs: random.around(20) }] : [fault];
  };
  // A lost disk beside a damaged record can destroy every copy of a value.
  const excluded = hasOnlyConsensus ? ['lose disk', 'policy'] : ['lose disk'];
  const { levels } = plan.workload;
  return {
    ...plan,
    policy: hasOnlyConsensus ? 'PC/EC' : plan.policy,
    workload: hasOnlyConsensus
      ? { ...plan.workload, levels: { ...levels, ONE: 0, QUORUM: levels.QUORUM + 1 } }
      : plan.workload,
    // Only checkpointed records can be damaged, and only a cache miss or a scrub finds them.
    disk: { ...plan.disk, segmentBytes: random.pick([1, 1, 2_000]) },
    cacheBytesMax: random.pick([1, 1, 1 << 20]),
    faults: [
      ...plan.faults.filter(({ kind }) => !excluded.includes(kind)),
      ...Array.from({ length: random.pick([3, 10, 30]) }, damage).flat(),
      ...Array.from({ length: random.below(4) }, (): Fault => ({
        kind: 'scrub',
        node: random.pick(plan.nodes),
        after: random.below(operations),
      })),
    ],
  };
}

/**
 * Damages one of the node's records, and returns its key. Does nothing if another disk's record of that key is damaged,
 * or if a last-writer-wins write could lose its only copy.
 */
export function damageRecord(cluster: SimCluster, fault: Extract<Fault, { kind: 'damage' }>): string | undefined {
  const { disk } = cluster.node(fault.node);
  const keys = [...disk.keys].sort();
  const key = keys[fault.pick % keys.length];
  if (key === undefined || cluster.machines.some((one) => one.disk.isDamaged(key))) return undefined;
  const { accepted } = disk.synced(key)!;
  const copies = cluster.machines.filter((one) => {
    const held = one.disk.synced(key);
    return held !== undefined && one.keeps(key) && sameBallot(held.accepted, accepted);
  });
  const hasOtherCopy = copies.some((one) => one.disk !== disk);
  return (fault.mayBeOnlyCopy || hasOtherCopy) && disk.damage(key) ? key : undefined;
}
