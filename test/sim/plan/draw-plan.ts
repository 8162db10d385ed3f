/** Generates a simulation plan from a seed, using independent random streams for its parts. */
import { POLICIES, type Policy } from '../../../src/core/policy.js';
import { drawFaults, drawLostDisks, drawMembers, drawPossibleMembers, drawMaintenance } from './draw-faults.js';
import { drawScans } from './draw-scans.js';
import { PRODUCTION_SETTINGS, type NodeSettings } from './node-settings.js';
import type { Plan, Workload } from './plan.js';
import { Prng } from './prng.js';
import { withFastClocks } from './fast-clocks.js';
import { withWrongClocks } from './wrong-clocks.js';

export type SchedulerKind = Plan['scheduler']['kind'];

/** @param scheduler - overrides the random choice of scheduler */
export function drawPlan(seed: number, scheduler?: SchedulerKind): Plan {
  const [plan, random] = [drawUsualPlan(seed, scheduler), new Prng(seed, 'members')];
  return withScans(withTimeSource(random.chance(0.25) ? withMembers(plan, random, drawMembers) : plan));
}

/** Generates a plan that always has membership changes, with clients slow enough to overlap the rebalancing. */
export function drawMemberPlan(seed: number, scheduler?: SchedulerKind): Plan {
  const [plan, random] = [drawUsualPlan(seed, scheduler), new Prng(seed, 'members')];
  const workload = { ...plan.workload, thinkMs: random.pick([10, 40, 150]) };
  return withScans(withTimeSource(withMembers({ ...plan, workload }, random, drawPossibleMembers)));
}

/** Generates a plan in which a minority of the clocks is always wrong. */
export function drawClockPlan(seed: number, scheduler?: SchedulerKind): Plan {
  return withScans(withWrongClocks(drawUsualPlan(seed, scheduler), new Prng(seed, 'wrong clocks')));
}

function withScans(plan: Plan): Plan {
  const random = new Prng(plan.seed, 'scans');
  return random.chance(0.25) ? { ...plan, scan: drawScans(['a', 'zz'], ['x'], random) } : plan;
}

function withTimeSource(plan: Plan): Plan {
  const random = new Prng(plan.seed, 'time source');
  // Fast clocks leave the most future ballots on nodes that trust their own clock.
  if (random.chance(0.2)) return { ...withFastClocks(plan, random), trustsOwnClock: random.chance(0.5) };
  return random.chance(0.2) ? withWrongClocks(plan, random) : plan;
}

/** Adds membership changes to a plan. Removes policy changes, because rebalancing blocks them. */
function withMembers(plan: Plan, random: Prng, drawChanges: typeof drawMembers): Plan {
  const nodes = ['n1', 'n2', 'n3', 'n4', 'n5'];
  const operations = plan.clients.reduce((sum, client) => sum + client.operations, 0);
  const faults = plan.faults.filter(({ kind }) => kind !== 'policy');
  const initialMembers = nodes.slice(0, random.pick([3, 3, 4, 5]));
  return {
    ...plan,
    nodes,
    initialMembers,
    clockOffsetMs: { n4: 0, n5: 0, ...plan.clockOffsetMs },
    faults: [...faults, ...drawChanges({ nodes, initialMembers }, operations, random)],
  };
}

function drawUsualPlan(seed: number, scheduler: SchedulerKind | undefined): Plan {
  const random = new Prng(seed, 'plan');
  const nodes = random.chance(0.5) ? ['n1', 'n2', 'n3'] : ['n1', 'n2', 'n3', 'n4', 'n5'];
  const policy = random.pick(POLICIES);
  const micro = scheduler === undefined ? random.chance(0.5) : scheduler === 'micro-step';
  const offsets = drawClocks(nodes, random);
  const operations = random.pick([6, 12, 20]);
  const usualKeys = random.chance(0.7) ? ['x'] : ['x', 'y'];
  // Include runs with several keys and a tiny cache, to test the eviction of a record that requests are waiting for.
  const crowd = new Prng(seed, 'crowd');
  const isCrowded = crowd.chance(0.12);
  const keys = isCrowded ? ['x', 'y', 'z'] : usualKeys;
  const clients = Array.from({ length: 2 + random.below(4) }, (_, index) => ({ name: `c${index + 1}`, operations }));
  return {
    ...drawSettings(seed),
    seed,
    nodes,
    replicas: 3,
    policy,
    graceMs: random.pick([50, 400]),
    keys,
    clients,
    workload: {
      ...drawWorkload(policy, random),
      sessions: new Prng(seed, 'sessions').pick([0, 0.5, 1]),
      pinned: new Prng(seed, 'pinned').pick([0, 0, 0.5]),
    },
    scheduler: micro ? { kind: 'micro-step', hurry: random.pick([0.003, 0.02, 0.08]) } : { kind: 'timing' },
    network: {
      delayMs: random.pick([0.5, 5, 30]),
      drop: random.pick([0, 0, 0.02, 0.15]),
      duplicate: random.pick([0, 0.05, 0.2]),
      lostWithLink: 0.5,
      ordered: random.chance(0.3),
      byKey: new Prng(seed, 'by key').chance(0.1),
    },
    codecs: random.chance(0.15),
    disk: {
      writeMs: random.pick([0.2, 2, 15]),
      readMs: random.pick([0.1, 3]),
      segmentBytes: new Prng(seed, 'segments').pick([1, 1_000, 10_000, 1_000_000]),
    },
    cacheBytesMax: drawCache(random.chance(0.2), isCrowded, crowd),
    clockOffsetMs: offsets,
    faults: [
      ...drawFaults(nodes, operations * clients.length, random),
      ...drawLostDisks(nodes, operations * clients.length, new Prng(seed, 'disks')),
      ...drawMaintenance(nodes, keys, operations * clients.length, new Prng(seed, 'upkeep')),
    ],
  };
}

/** Departs from a real node's settings only to reach states that a short run with few clients would miss. */
function drawSettings(seed: number): NodeSettings {
  const [random, lengths] = [new Prng(seed, 'settings'), new Prng(seed, 'window')];
  return {
    ...PRODUCTION_SETTINGS,
    // Real coordinators compete too, but only while they disagree on which replicas are usable.
    forwardsWrites: random.chance(0.9),
    // Three replicas otherwise take the slow path only after a fault.
    makesClaims: seed % 4 !== 1,
    forgesVotes: new Prng(seed, 'forged votes').chance(0.25),
    // A short run fills only a short window.
    ...(lengths.chance(0.3) && {
      windowSize: lengths.pick([1, 2, 4]),
      historyEntriesMax: lengths.pick([0, 6, undefined, undefined]),
    }),
    // The share that `npm start` samples.
    ...(random.chance(0.1) && { counterfactualShare: 0.2 }),
  };
}

function drawCache(isSmall: boolean, isCrowded: boolean, random: Prng): number {
  if (isCrowded) return random.pick([1, 300, 1_100]);
  return isSmall ? 300 : 1 << 20;
}

function drawClocks(nodes: readonly string[], random: Prng): Record<string, number> {
  const kind = random.pick(['close', 'close', 'within bound', 'one off', 'all off'] as const);
  const odd = random.pick(nodes);
  const off = (node: string): number => {
    switch (kind) {
      case 'close':
        return random.between(-5, 5);
      case 'within bound':
        return random.between(-240, 240);
      case 'one off':
        return node === odd ? random.between(-300_000, 300_000) : random.between(-50, 50);
      case 'all off':
        return random.between(-300_000, 300_000);
    }
  };
  return Object.fromEntries(nodes.map((node) => [node, off(node)]));
}

function drawWorkload(policy: Policy, random: Prng): Workload {
  const mixed = random.chance(0.35);
  return {
    kinds: random.pick([
      { get: 3, put: 3, cas: 3, create: 1, delete: 1 },
      { get: 2, put: 1, cas: 5, create: 1, delete: 1 },
      { get: 3, put: 6, cas: 0, create: 0, delete: 1 },
      { get: 1, put: 1, cas: 1, create: 3, delete: 3 },
    ]),
    levels: mixed
      ? { ONE: 2, QUORUM: 4, ALL: 1 }
      : policy.endsWith('EL')
        ? { ONE: 3, QUORUM: 2, ALL: 1 }
        : { ONE: 0, QUORUM: 6, ALL: 1 },
    expiring: random.pick([0, 0, 0, 0.3]),
    thinkMs: random.pick([1, 10, 80]),
    timeoutMs: random.pick([
      { low: 20, high: 200 },
      { low: 200, high: 1_500 },
    ]),
    hedges: random.pick([0, 0.1, 0.5]),
    retries: random.pick([0, 0.5, 0.9]),
    lateCopies: random.pick([0, 0, 0.2]),
    clientDelayMs: random.pick([0.3, 3]),
    clientDrop: random.pick([0, 0.02]),
  };
}
