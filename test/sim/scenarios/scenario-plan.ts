/** The cluster settings for scenarios: fast disks, a reliable network and a short tombstone grace period. */
import type { Policy } from '../../../src/core/policy.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { PRODUCTION_SETTINGS } from '../plan/node-settings.js';
import type { Plan } from '../plan/plan.js';

const GRACE_MS = 100;
/** Every WAL entry starts a new segment. */
export const SCENARIO_DISK = { writeMs: 0.1, readMs: 0.1, segmentBytes: 1 };

/** Returns the key that scenarios call `x`. Its first three replicas are n1, n2 and n3, in that order if possible. */
export function keyOfScenario(nodes: readonly string[], replicas: number): string {
  const ring = new Ring({ nodes, replicas });
  const orders = ring.userReplicaSets.map((replicas) => replicas.slice(0, 3).join());
  const wanted = ['n1,n2,n3', 'n1,n3,n2'].find((order) => orders.includes(order));
  if (wanted === undefined) throw new Error(`with ${nodes.length} nodes, no key has the replicas n1, n2 and n3`);
  for (let number = 0; ; number += 1) {
    const key = number === 0 ? 'a' : `a${number}`;
    if (ring.replicasOf(key).slice(0, 3).join() === wanted) return key;
  }
}

export function planOfScenario(policy: Policy, nodes: readonly string[], replicas: number): Plan {
  return {
    ...PRODUCTION_SETTINGS,
    seed: 1,
    nodes,
    replicas,
    policy,
    graceMs: GRACE_MS,
    keys: [keyOfScenario(nodes, replicas)],
    clients: [],
    workload: {
      kinds: { get: 1, put: 0, cas: 0, create: 0, delete: 0 },
      levels: { ONE: 0, QUORUM: 1, ALL: 0 },
      expiring: 0,
      thinkMs: 0,
      timeoutMs: { low: 1, high: 1 },
      hedges: 0,
      retries: 0,
      lateCopies: 0,
      clientDelayMs: 0,
      clientDrop: 0,
    },
    scheduler: { kind: 'timing' },
    network: { delayMs: 0.1, drop: 0, duplicate: 0, lostWithLink: 0, ordered: true, byKey: false },
    codecs: false,
    disk: SCENARIO_DISK,
    cacheBytesMax: 1 << 20,
    createdKeysMax: 4,
    clockOffsetMs: {},
    faults: [],
  };
}
