/** Generates simulations that concentrate on scans. */
import { drawMemberPlan, drawPlan, type SchedulerKind } from './draw-plan.js';
import { drawScans } from './draw-scans.js';
import type { Fault, Plan } from './plan.js';
import { Prng } from './prng.js';

const STABLE_KEYS = ['b', 'd', 'f', 'h'];
const CHURNING_KEYS = ['a', 'c', 'e', 'g'];
/** Larger clock skew would make nodes reject each other's ballots and block all writes. */
const OFFSET_MAX_MS = 200;

/** Generates a run in which clients scan a range of permanent keys while others create, renew and delete keys in it. */
export function drawScanPlan(seed: number, scheduler?: SchedulerKind, hasMembers = false): Plan {
  const plan = (hasMembers ? drawMemberPlan : drawPlan)(seed, scheduler);
  const random = new Prng(seed, 'scan');
  const operations = plan.clients.reduce((sum, client) => sum + client.operations, 0);
  // A replica that restarts while scans continue is asked about spans that its previous process listed.
  const after = Math.floor(operations / 3);
  const restart: Fault = { kind: 'crash', nodes: [random.pick(['n1', 'n2', 'n3'])], after, forMs: 5 };
  const faults = plan.faults.filter(({ kind }) => !['policy', 'jump', 'drift'].includes(kind));
  const expiry = new Prng(seed, 'scan expiry');
  const expires = expiry.chance(0.5);
  const skewed = expires ? Object.keys(plan.clockOffsetMs) : [];
  return {
    ...plan,
    policy: 'PC/EC',
    lastingTtlMs: undefined,
    keys: [...STABLE_KEYS, ...CHURNING_KEYS].sort(),
    scan: drawScans(STABLE_KEYS, ['a', 'e'], random),
    workload: {
      ...plan.workload,
      kinds: expires
        ? { get: 2, put: 3, cas: 4, create: 2, delete: 1 }
        : { get: 1, put: 3, cas: 1, create: 3, delete: 4 },
      levels: { ONE: 0, QUORUM: 6, ALL: 1 },
      expiring: expires ? 0.7 : 0,
      thinkMs: Math.max(40, plan.workload.thinkMs),
    },
    clockOffsetMs: Object.fromEntries(skewed.map((node) => [node, expiry.pick([-OFFSET_MAX_MS, 0, OFFSET_MAX_MS])])),
    faults: random.chance(0.5) ? [...faults, restart] : faults,
  };
}
