/**
 * Runs each simulation twice: once with replicas acknowledging whole batches, and once with a reply for each key. If
 * each key has a single writer, clients must get the same results either way.
 */
import test from 'ava';
import type { HistoryEvent } from '../../chaos/history.js';
import { drawPlan } from './plan/draw-plan.js';
import type { Plan } from './plan/plan.js';
import { runPlan, type RunResult } from './run-plan.js';

const SEEDS = 12;
const FIRST = 5_000_001;
const CLIENTS = ['a', 'b', 'c', 'd'];

test(`the batch path and the per-key path produce the same replies and final values (${SEEDS} plans)`, (t) => {
  t.timeout(600_000);
  let rows = 0;
  for (let seed = FIRST; seed < FIRST + SEEDS; seed += 1) {
    const plan = withoutRaces(drawPlan(seed));
    const [frames, byKey] = [false, true].map((isByKey) =>
      runPlan({ ...plan, network: { ...plan.network, byKey: isByKey } }),
    ) as [RunResult, RunResult];
    t.is(frames.violation, undefined, `seed ${seed}: ${frames.violation?.message}`);
    t.is(byKey.violation, undefined, `seed ${seed}, by key: ${byKey.violation?.message}`);
    for (const client of CLIENTS)
      t.deepEqual(historyOf(frames, client), historyOf(byKey, client), `seed ${seed}, ${client}`);
    rows += historyOf(frames, CLIENTS[0]!).length;
  }
  t.true(rows > SEEDS * 10, `${rows}`);
});

/** Removes faults, scans, message loss and shared keys, so that each reply depends only on its client's operations. */
function withoutRaces(plan: Plan): Plan {
  const calm = { hedges: 0, retries: 0, lateCopies: 0, clientDrop: 0, expiring: 0, pinned: 0 };
  const levels = { ONE: 0, QUORUM: 3, ALL: 1 };
  const timeoutMs = { low: 5_000, high: 5_000 };
  return {
    ...plan,
    network: { ...plan.network, drop: 0, duplicate: 0 },
    scheduler: plan.scheduler.kind === 'timing' ? plan.scheduler : { kind: 'micro-step', hurry: 0 },
    keys: CLIENTS,
    clients: CLIENTS.map((name) => ({ name, operations: 12 })),
    workload: { ...plan.workload, ...calm, levels, timeoutMs, sessions: 1, ownKeys: true },
    clockOffsetMs: {},
    faults: [],
    scan: undefined,
  };
}

/**
 * Returns the history of a client's key, including the final reads, without the timing-dependent times and versions.
 */
function historyOf({ history }: RunResult, client: string): Partial<HistoryEvent>[] {
  return history
    .filter(({ key }) => key === client)
    .map(({ type, process, kind, value, existed, code, receipt }) => {
      return { type, process, kind, value, existed, code, guarantee: receipt?.guarantee };
    });
}
