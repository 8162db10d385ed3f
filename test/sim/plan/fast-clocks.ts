/**
 * Starts a majority of the nodes with fast clocks, then corrects the clocks mid-run and partitions those nodes from the
 * rest. This leaves future ballots on only some replicas.
 */
import { majority } from '../../../src/core/level.js';
import type { Fault, Plan } from './plan.js';
import type { Prng } from './prng.js';

export function withFastClocks(plan: Plan, random: Prng): Plan {
  const { nodes, clients, workload, faults } = plan;
  const mixed = random.shuffle(nodes);
  const [ahead, others] = [mixed.slice(0, majority(nodes.length)), mixed.slice(majority(nodes.length))];
  const byMs = 1_000 + random.around(random.pick([1_000, 60_000]));
  const operations = clients.reduce((sum, client) => sum + client.operations, 0);
  const after = Math.floor(operations * random.between(0.2, 0.6));
  const cut = ahead.flatMap((a) => others.flatMap((b) => [`${a}>${b}`, `${b}>${a}`]));
  const forMs = 300 + random.around(1_500);
  return {
    ...plan,
    // Use sessions: they track the versions that a client has seen, and so detect a write that loses to a future-dated
    // one.
    workload: { ...workload, levels: { ONE: 3, QUORUM: 2, ALL: 1 }, sessions: 1 },
    clockOffsetMs: Object.fromEntries(
      nodes.map((node) => [node, random.between(-5, 5) + (ahead.includes(node) ? byMs : 0)]),
    ),
    faults: [
      ...faults.filter(({ kind }) => kind !== 'jump'),
      ...ahead.map((node): Fault => ({ kind: 'jump', node, byMs: -byMs, after })),
      { kind: 'partition', name: `${ahead.join()} | ${others.join()}`, cut, stall: false, after, forMs },
    ],
  };
}
