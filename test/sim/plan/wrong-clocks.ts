/**
 * Gives a minority of the nodes clocks that are 0.2 s to hours ahead or behind, and that step or are corrected during
 * the run. Every put has a TTL that outlasts the run, so no value may expire (docs/protocol.md invariant 15).
 */
import type { Fault, Plan } from './plan.js';
import type { Prng } from './prng.js';

const HOUR_MS = 3_600_000;

export function withWrongClocks(plan: Plan, random: Prng): Plan {
  const { nodes, clients, workload, faults, initialMembers } = plan;
  // Removals can leave three nodes, of which one is a minority.
  const wrong = random.shuffle(nodes).slice(0, initialMembers === undefined ? (nodes.length - 1) >> 1 : 1);
  const drawError = (): number =>
    random.pick([-1, 1]) * random.pick([random.between(200, 3_000), 5_000, HOUR_MS, 30 * HOUR_MS]);
  const shared = drawError();
  const operations = clients.reduce((sum, client) => sum + client.operations, 0);
  const steps = Array.from({ length: random.pick([0, 1, 4]) }, (): Fault => {
    return { kind: 'jump', node: random.pick(wrong), byMs: drawError(), after: random.below(operations) };
  });
  // A node that restarts has forgotten its peers' clocks, and may not reach all of them.
  const restarts = random.shuffle(nodes).slice(0, random.pick([0, 2, nodes.length]));
  const after = random.below(operations);
  const crashes = restarts.map((node): Fault => {
    return { kind: 'crash', nodes: [node], after, forMs: random.pick([10, 10, 4_000]) };
  });
  const errorOf = (): number => random.pick([0, shared, shared, drawError()]);
  const errors = new Map(wrong.map((node) => [node, errorOf()]));
  const corrections = [...errors]
    .filter(([, errorMs]) => errorMs !== 0 && random.chance(0.5))
    .map(([node, errorMs]): Fault => ({ kind: 'jump', node, byMs: -errorMs, after: random.below(operations) }));
  return {
    ...plan,
    lastingTtlMs: 600_000,
    workload: {
      ...workload,
      kinds: { ...workload.kinds, delete: 0 },
      ...(crashes.length > 0 && { thinkMs: 400 }),
    },
    clockOffsetMs: Object.fromEntries(nodes.map((node) => [node, random.between(-50, 50) + (errors.get(node) ?? 0)])),
    faults: [...faults.filter(({ kind }) => kind !== 'jump' && kind !== 'drift'), ...steps, ...corrections, ...crashes],
  };
}
