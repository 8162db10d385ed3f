/** One zone change and one zone loss under load. zones.release.test.ts combines them with random faults. */
import test from 'ava';
import type { HistoryEvent } from '../../chaos/history.js';
import { SUSPECT_AFTER_MS } from '../../src/core/defaults.js';
import { Ring } from '../../src/core/placement/ring.js';
import type { Zones } from '../../src/core/placement/zones.js';
import type { Receipt } from '../../src/core/receipt.js';
import type { Fault, Plan } from './plan/plan.js';
import { runPlan } from './run-plan.js';
import { planOfScenario } from './scenarios/scenario-plan.js';

const NODES = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6'];
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
const ZONES: Zones = { n1: 'east', n2: 'east', n3: 'north', n4: 'north', n5: 'west', n6: 'west' };
const CALLS_BEFORE_FAULT = 20;

/** Four clients read and write at QUORUM for about five seconds. `runPlan` checks their history. */
function planWith(fault: Fault): Plan {
  const plan = planOfScenario('PC/EC', NODES, 3);
  return {
    ...plan,
    initialMembers: NODES,
    zoning: { zones: ZONES, isInitial: true },
    keys: KEYS,
    clients: ['c1', 'c2', 'c3', 'c4'].map((name) => ({ name, operations: 50 })),
    workload: {
      ...plan.workload,
      kinds: { get: 3, put: 3, cas: 2, create: 0, delete: 0 },
      thinkMs: 100,
      timeoutMs: { low: 1_000, high: 1_000 },
      // Like the SDK, a client tries another node if the first is down.
      retries: 1,
    },
    network: { ...plan.network, delayMs: 5 },
    codecs: true,
    faults: [fault],
  };
}

/** Returns the last event of each client call that began at `fromMs` or later. */
function outcomesFrom(fromMs: number, history: readonly HistoryEvent[]): HistoryEvent[] {
  return history.flatMap(({ type, time, process, final }, at) =>
    type === 'invoke' && time >= fromMs && final !== true
      ? [history.slice(at + 1).find((event) => event.process === process)!]
      : [],
  );
}

function isFailure({ type, code }: HistoryEvent): boolean {
  return type !== 'ok' && code !== 'CONDITION_FAILED';
}

test('a change of zones moves replicas and completes, while every call is answered linearizably', (t) => {
  const zones: Zones = { ...ZONES, n2: 'north', n4: 'west', n6: 'east' };
  const plan = planWith({ kind: 'zones', zones, via: 'n1', after: CALLS_BEFORE_FAULT });
  const { violation, history, layout, memberSteps } = runPlan(plan);
  t.is(violation, undefined);

  t.like(layout, { zones, goal: null, move: null });
  t.true(memberSteps > 1, 'replicas move while the clients run');
  const ring = new Ring(layout);
  const zoneCountsOf = (assigned: Zones): Set<number> =>
    new Set(KEYS.map((key) => new Set(ring.replicasOf(key).map((node) => assigned[node])).size));
  t.deepEqual(zoneCountsOf(zones), new Set([3]));
  t.true(zoneCountsOf(ZONES).has(2), 'some key has replicas that the old zones did not allow');

  const outcomes = outcomesFrom(0, history);
  t.is(outcomes.length, 200);
  t.deepEqual(outcomes.filter(isFailure), []);
  t.deepEqual(new Set(outcomes.map(({ receipt }) => receipt?.guarantee)), new Set(['linearizable']));
});

test('every key is read and written at QUORUM while a zone is down', (t) => {
  const lost = NODES.filter((node) => ZONES[node] === 'east');
  // The zone returns only after the clients have finished.
  const plan = planWith({ kind: 'crash', nodes: lost, after: CALLS_BEFORE_FAULT, forMs: 3_600_000 });
  const { violation, history } = runPlan(plan);
  t.is(violation, undefined);

  const crashedAtMs = history.filter(({ type }) => type === 'invoke')[CALLS_BEFORE_FAULT]!.time;
  const outcomes = outcomesFrom(crashedAtMs + SUSPECT_AFTER_MS, history);
  t.deepEqual(outcomes.filter(isFailure), []);
  const served = outcomes.filter(({ type }) => type === 'ok');
  const servedKeysOf = (kind: string): string[] =>
    KEYS.filter((key) => served.some((call) => call.kind === kind && call.key === key));
  t.deepEqual([servedKeysOf('get'), servedKeysOf('put')], [KEYS, KEYS]);
  for (const { receipt } of served) {
    const { level, guarantee, replicas, missing } = receipt as Receipt;
    t.deepEqual([level, guarantee], ['QUORUM', 'linearizable']);
    t.deepEqual(replicas.map((node) => ZONES[node]!).sort(), ['north', 'west']);
    t.deepEqual(
      missing.map((node) => ZONES[node]),
      ['east'],
    );
  }
});
