import type { Fault, Plan } from '../plan/plan.js';
import { Prng } from '../plan/prng.js';

/** Makes a plan's clients run transactions. They use few slots, so that their commits and recoveries collide. */
export function withTransactions(plan: Plan): Plan {
  const random = new Prng(plan.seed, 'transactions');
  const keys = ['t1', 't2', 't3', 't4', 't5', 't6'].slice(0, random.pick([2, 3, 4, 6]));
  const hasFiveReplicas = plan.nodes.length === 5 && plan.initialMembers === undefined && random.chance(0.4);
  const { delayMs, drop, duplicate, lostWithLink, ordered, byKey } = plan.network;
  const isInSync = random.chance(0.6);
  const counterCount = new Prng(plan.seed, 'counters').below(3);
  return {
    ...plan,
    keys,
    transactions: {
      keys,
      slots: random.pick([1, 2, 8]),
      counters: counterCount === 0 ? undefined : keys.slice(-counterCount),
    },
    replicas: hasFiveReplicas ? 5 : plan.replicas,
    policy: random.chance(0.5) ? 'PC/EC' : plan.policy,
    scan: undefined,
    network: { delayMs, drop, duplicate, lostWithLink, ordered, byKey },
    // Competing coordinators also race to lock and release keys, so they get twice their usual share of the runs.
    forwardsWrites: random.chance(0.8),
    clockOffsetMs: isInSync ? {} : plan.clockOffsetMs,
    workload: {
      ...plan.workload,
      timeoutMs: random.pick([
        { low: 50, high: 600 },
        { low: 500, high: 3_000 },
      ]),
    },
    faults: plan.faults.map((fault): Fault =>
      fault.kind === 'collect' ? { ...fault, key: random.pick(keys) } : fault,
    ),
  };
}
