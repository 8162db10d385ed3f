/** Adds full disks to a plan (docs/protocol.md rule 29). */
import type { Fault, Plan } from './plan.js';
import { Prng } from './prng.js';

export function withFullDisks(plan: Plan): Plan {
  const random = new Prng(plan.seed, 'full disks');
  const operations = plan.clients.reduce((sum, client) => sum + client.operations, 0);
  const fullDisks = (): Fault[] => {
    const after = random.below(operations);
    // Replicas tend to fill at about the same time.
    const nodes = random.shuffle(plan.nodes).slice(0, random.pick([1, 1, 2, plan.nodes.length]));
    return nodes.map((node) => ({
      kind: 'full disk',
      node,
      level: random.pick(['full', 'critical'] as const),
      after: after + random.below(3),
      forMs: random.around(random.pick([50, 500, 5_000])),
    }));
  };
  return { ...plan, faults: [...plan.faults, ...Array.from({ length: random.pick([1, 3, 6]) }, fullDisks).flat()] };
}
