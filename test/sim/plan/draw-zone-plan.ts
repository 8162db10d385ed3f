/** Generates simulations in which a cluster adopts zones or changes them, while faults occur. */
import type { Zones } from '../../../src/core/placement/zones.js';
import { drawPossibleMembers } from './draw-faults.js';
import { drawMemberPlan, type SchedulerKind } from './draw-plan.js';
import type { Fault, Plan } from './plan.js';
import { Prng } from './prng.js';

const NODES = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6'];

export function drawZonePlan(seed: number, scheduler?: SchedulerKind): Plan {
  const plan = drawMemberPlan(seed, scheduler);
  const random = new Prng(seed, 'zones');
  const operations = plan.clients.reduce((sum, client) => sum + client.operations, 0);
  const initialMembers = NODES.slice(0, random.pick([4, 5, 6, 6]));
  const [zones, isInitial] = [drawZones(random), random.chance(0.25)];
  const assign = (assigned: Zones, latest: number): Fault => {
    return { kind: 'zones', zones: assigned, via: random.pick(initialMembers), after: random.below(Math.ceil(latest)) };
  };
  return {
    ...plan,
    nodes: NODES,
    initialMembers,
    zoning: { zones, isInitial },
    // A key that differs from run to run covers other ranges of the placement table.
    keys: [...plan.keys, `y${seed}`].sort(),
    clockOffsetMs: { n6: 0, ...plan.clockOffsetMs },
    faults: [
      ...plan.faults.filter(({ kind }) => kind !== 'member'),
      ...(isInitial ? [] : [assign(zones, operations / 3)]),
      ...(random.chance(isInitial ? 0.7 : 0.2) ? [assign(drawZones(random), operations)] : []),
      ...(random.chance(isInitial ? 0.8 : 0.3)
        ? drawPossibleMembers({ nodes: NODES, initialMembers }, operations, random)
        : []),
      ...(random.chance(0.5) ? [drawZoneOutage(zones, random.below(operations), random)] : []),
    ],
  };
}

function drawZones(random: Prng): Zones {
  const count = random.pick([2, 3, 3, 3, 4]);
  return Object.fromEntries(random.shuffle(NODES).map((node, index) => [node, `z${index % count}`]));
}

function drawZoneOutage(zones: Zones, after: number, random: Prng): Fault {
  const nodes = NODES.filter((node) => zones[node] === 'z0');
  const forMs = random.around(random.pick([200, 1_500]));
  if (random.chance(0.5)) return { kind: 'crash', nodes, after, forMs };
  const others = NODES.filter((node) => !nodes.includes(node));
  const cut = nodes.flatMap((a) => others.flatMap((b) => [`${a}>${b}`, `${b}>${a}`]));
  return { kind: 'partition', name: 'zone z0 isolated', cut, stall: random.chance(0.4), after, forMs };
}
