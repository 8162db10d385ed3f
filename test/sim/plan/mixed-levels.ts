import type { Request } from '../../../src/core/requests/request.js';
import type { SimNode } from '../cluster/sim-node.js';
import type { Fault, Plan, Workload } from './plan.js';
import { Prng } from './prng.js';

/** Whether the run has no LWW writes at any level, so that a caller's level may weaken only its own call. */
export function staysUnderPcEc({ policy, faults }: Plan): boolean {
  return policy === 'PC/EC' && faults.every(({ kind }) => kind !== 'policy');
}

/** Returns those of `nodes` that may receive the request. */
export function nodesFor(request: Request, nodes: readonly SimNode[], { remoteNode }: Workload): readonly SimNode[] {
  const isRemote = 'level' in request && request.level === 'ONE';
  const chosen = remoteNode === undefined ? [] : nodes.filter(({ name }) => (name === remoteNode) === isRemote);
  return chosen.length > 0 ? chosen : nodes;
}

/** Adds calls at ONE to most plans under PC/EC. Pinned seeds and planted bugs run their plans without this step. */
export function withMixedLevels(plan: Plan): Plan {
  const random = new Prng(plan.seed, 'mixed levels');
  if (!staysUnderPcEc(plan) || random.chance(0.25)) return plan;
  const { workload, transactions, clients, initialMembers: members = plan.nodes } = plan;
  const operations = clients.reduce((sum, client) => sum + client.operations, 0);
  // A node that has just been cut off acknowledges writes at ONE, which arrive after later writes of the others.
  const remoteNode = random.chance(0.6) ? random.pick(members) : undefined;
  const isolate = (): Fault => {
    const node = remoteNode ?? random.pick(members);
    const cut = plan.nodes
      .filter((other) => other !== node)
      .flatMap((other) => [`${node}>${other}`, `${other}>${node}`]);
    const [after, forMs] = [random.below(operations), random.between(100, 1_500)];
    return { kind: 'partition', name: `${node} isolated`, cut, stall: random.chance(0.5), after, forMs };
  };
  // The order of writes at ONE is checked only beyond the clock skew.
  const isInSync = plan.lastingTtlMs === undefined && random.chance(0.6);
  const faults = plan.faults.filter(({ kind }) => !isInSync || (kind !== 'jump' && kind !== 'drift'));
  return {
    ...plan,
    clockOffsetMs: isInSync ? {} : plan.clockOffsetMs,
    faults: [...faults, ...Array.from({ length: 1 + random.below(2) }, isolate)],
    workload: { ...workload, remoteNode, levels: { ONE: random.pick([1, 3, 8]), QUORUM: 4, ALL: 1 } },
    ...(transactions && { transactions: { ...transactions, writesAtOne: random.pick([0.1, 0.25]) } }),
  };
}
