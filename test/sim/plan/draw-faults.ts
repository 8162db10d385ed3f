/** Generates the random schedule of faults and administrative operations for a run. */
import { POLICIES } from '../../../src/core/policy.js';
import type { Fault, Plan } from './plan.js';
import type { Prng } from './prng.js';

export function drawFaults(nodes: readonly string[], operations: number, random: Prng): Fault[] {
  const count = random.pick([0, 1, 2, 4, 8]);
  return Array.from({ length: count }, () => drawFault(nodes, random.below(operations), random));
}

/** Generates tombstone collections and policy changes. */
export function drawMaintenance(
  nodes: readonly string[],
  keys: readonly string[],
  operations: number,
  random: Prng,
): Fault[] {
  const collections = random.pick([0, 2, 10, 30]);
  const changes = random.pick([0, 0, 1, 2, 4]);
  return [
    ...Array.from({ length: collections }, (): Fault => {
      const after = random.below(operations);
      return { kind: 'collect', node: random.pick(nodes), key: random.pick(keys), after };
    }),
    ...Array.from({ length: changes }, (): Fault => {
      const after = random.below(operations);
      return { kind: 'policy', node: random.pick(nodes), policy: random.pick(POLICIES), after };
    }),
  ];
}

/** The names of all simulated machines, and of those that are cluster members at the start. */
type Machines = Required<Pick<Plan, 'nodes' | 'initialMembers'>>;

/**
 * Generates arbitrary joins and removals. Some have no effect, because they go to a non-member or would leave fewer
 * than three nodes.
 */
export function drawMembers({ nodes }: Machines, operations: number, random: Prng): Fault[] {
  return Array.from({ length: random.pick([1, 2, 4]) }, (): Fault => {
    return { kind: 'member', node: random.pick(nodes), via: random.pick(nodes), after: random.below(operations) };
  });
}

/** Generates a valid sequence of joins and removals, each sent to a member during the first two thirds of the run. */
export function drawPossibleMembers({ nodes, initialMembers }: Machines, operations: number, random: Prng): Fault[] {
  const moments = Array.from({ length: random.pick([1, 2, 4]) }, () => random.below(Math.ceil((operations * 2) / 3)));
  let members = initialMembers;
  return moments
    .toSorted((a, b) => a - b)
    .map((after): Fault => {
      const node = random.pick(nodes.filter((one) => members.length > 3 || !members.includes(one)));
      const via = random.pick(members);
      members = members.includes(node) ? members.filter((one) => one !== node) : [...members, node];
      return { kind: 'member', node, via, after };
    });
}

/** Generates faults that wipe a disk or restore it from an old snapshot. */
export function drawLostDisks(nodes: readonly string[], operations: number, random: Prng): Fault[] {
  const count = random.pick([0, 0, 0, 1, 2, 4]);
  return Array.from({ length: count }, (): Fault => {
    const after = 1 + random.below(operations);
    const copied = random.chance(0.6) ? 1 + random.below(after) : null;
    return { kind: 'lose disk', node: random.pick(nodes), copied, after, forMs: random.around(50) };
  });
}

function drawFault(nodes: readonly string[], after: number, random: Prng): Fault {
  const node = random.pick(nodes);
  const forMs = random.around(random.pick([20, 200, 1_500]));
  switch (
    random.pick(['partition', 'partition', 'crash', 'crash', 'pause', 'slow disk', 'lose link', 'clock'] as const)
  ) {
    case 'partition':
      return { kind: 'partition', ...drawPartition(nodes, random), stall: random.chance(0.4), after, forMs };
    case 'crash':
      return { kind: 'crash', nodes: random.chance(0.15) ? nodes : [node], after, forMs };
    case 'pause':
      return { kind: 'pause', node, after, forMs };
    case 'slow disk':
      return { kind: 'slow disk', node, writeMs: random.pick([30, 200]), after, forMs };
    case 'lose link':
      return { kind: 'lose link', from: node, to: random.pick(nodes.filter((other) => other !== node)), after };
    case 'clock':
      return random.chance(0.5)
        ? { kind: 'jump', node, byMs: random.pick([-1, 1]) * random.around(random.pick([100, 1_000, 60_000])), after }
        : { kind: 'drift', node, ppm: random.between(-50_000, 50_000), after };
  }
}

function drawPartition(nodes: readonly string[], random: Prng): { name: string; cut: string[] } {
  const order = random.shuffle(nodes);
  const half = order.slice(0, Math.ceil(order.length / 2));
  const first = order[0]!;
  const apart = (left: readonly string[], right: readonly string[]): string[] =>
    left.flatMap((a) => right.flatMap((b) => [`${a}>${b}`, `${b}>${a}`]));
  switch (random.pick(['halves', 'one-way', 'bridge', 'ring', 'isolated'] as const)) {
    case 'halves':
      return {
        name: `${half.join()} | ${order.slice(half.length).join()}`,
        cut: apart(half, order.slice(half.length)),
      };
    case 'one-way':
      return { name: `${first} cannot send`, cut: order.slice(1).map((other) => `${first}>${other}`) };
    case 'bridge': {
      const sides = order.slice(1);
      const left = sides.slice(0, Math.ceil(sides.length / 2));
      return { name: `bridged by ${first}`, cut: apart(left, sides.slice(left.length)) };
    }
    case 'ring': {
      // Partition the nodes into a ring in which each reaches only its neighbours. A ring of three would be fully
      // connected, so it is made one-way.
      const heard = (a: number, b: number): boolean =>
        order.length === 3
          ? (b - a + 3) % 3 === 1
          : [1, order.length - 1].includes((b - a + order.length) % order.length);
      const cut = order.flatMap((a, i) => order.flatMap((b, j) => (i === j || heard(i, j) ? [] : [`${a}>${b}`])));
      return { name: `ring ${order.join()}`, cut };
    }
    case 'isolated':
      return { name: `${first} isolated`, cut: apart([first], order.slice(1)) };
  }
}
