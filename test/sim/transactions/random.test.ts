import test from 'ava';
import { drawMemberPlan, drawPlan } from '../plan/draw-plan.js';
import { withMixedLevels } from '../plan/mixed-levels.js';
import { withPinnedSettings } from '../plan/node-settings.js';
import type { Plan } from '../plan/plan.js';
import { runPlan } from '../run-plan.js';
import { withTransactions } from './draw-transaction-plan.js';
import { hasSerialOrder, type Step } from './serial-order.js';

const SEEDS = 25;

for (const [faults, flag, draw] of [
  ['random faults', '', drawPlan],
  ['membership changes', ' --members', drawMemberPlan],
] as const)
  test(`transactions are strictly serializable in ${SEEDS} runs with ${faults}`, (t) => {
    t.timeout(600_000);
    let checked = 0;
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const { violation, operations } = runPlan(withMixedLevels(withTransactions(draw(seed))));
      t.is(violation, undefined, `npm run sim -- --transactions${flag} --seed ${seed} --replay`);
      checked += operations;
    }
    t.true(checked > 10 * SEEDS, `${checked} operations succeeded`);
  });

test('refusals are strictly serializable when five clients contend for a counter and a checked key', (t) => {
  t.timeout(600_000);
  const plan = withTransactions(drawPlan(5));
  const keys = ['t1', 't2'];
  const contended: Plan = {
    ...plan,
    keys,
    transactions: { keys, slots: 2, counters: ['t2'] },
    clients: ['c1', 'c2', 'c3', 'c4', 'c5'].map((name) => ({ name, operations: 20 })),
    workload: { ...plan.workload, thinkMs: 10, timeoutMs: { low: 2_000, high: 3_000 } },
    network: { ...plan.network, delayMs: 5, drop: 0 },
    clockOffsetMs: {},
    faults: [],
  };
  for (let seed = 1; seed <= 8; seed += 1)
    t.is(runPlan({ ...contended, seed, makesClaims: seed % 2 === 0 }).violation, undefined, `seed ${seed}`);
});

test('a lock whose check fails leaves the owner path when that path has no majority', (t) => {
  const settings = { forwardsWrites: true, makesClaims: true, trustsOwnClock: true };
  const plan = withPinnedSettings(withTransactions(drawPlan(913_300_116)), settings);
  t.is(runPlan({ ...plan, transactions: { ...plan.transactions!, counters: undefined } }).violation, undefined);
});

test('the final look-up does not ask for an idempotency key after the clocks have passed its lifetime', (t) => {
  t.is(runPlan(withTransactions(drawPlan(9_400_117))).violation, undefined);
});

function step(start: number, end: number, fields: Partial<Step>): Step {
  return { name: '', start, end, outcome: 'applied', reads: {}, rejects: {}, writes: {}, ...fields };
}

test('the search rejects fractured reads, stale reads, write skew and false conflicts', (t) => {
  const holds = (...steps: Step[]) => hasSerialOrder(steps, ['a', 'b']);
  const both = step(0, 5, { writes: { a: '1', b: '1' } });
  t.true(holds(both, step(1, 2, { reads: { a: null, b: null } }), step(3, 4, { reads: { a: '1', b: '1' } })));
  t.false(holds(both, step(1, 2, { reads: { a: '1', b: null } })));
  t.false(holds(both, step(6, 7, { reads: { a: null } })));
  t.false(holds(both, step(6, 7, { rejects: { a: '1' } })));
  t.false(holds({ ...both, outcome: 'notApplied' }, step(6, 7, { reads: { a: '1' } })));
  t.false(
    holds(
      step(0, 2, { reads: { a: null }, writes: { b: '1' } }),
      step(1, 3, { reads: { b: null }, writes: { a: '2' } }),
    ),
  );
});

test('the search lets a write at ONE apply late or never, but not after a later write', (t) => {
  const early = step(0, Infinity, { outcome: 'unknown', writes: { a: '100' }, supersededFrom: 4 });
  const holds = (...steps: Step[]) => hasSerialOrder(steps, ['a', 'b']);
  const commit = (start: number) => step(start, 5, { writes: { a: '1', b: '1' } });
  const read = (a: string) => step(8, 9, { reads: { a, b: '1' } });
  const add = step(6, 7, { updates: { a: { kind: 'increment', by: 2, max: 500, hasTtl: false, result: 102 } } });
  t.true(holds(early, commit(4), read('1')));
  t.true(holds(early, commit(3), read('100')));
  t.true(holds(early, commit(3), add));
  t.false(holds(early, commit(4), read('100')));
  t.false(holds(early, commit(4), add));
  t.false(holds({ ...early, outcome: 'applied', end: 2 }, step(3, 4, { reads: { a: null } })));
});

test('the search rejects wrong sums, lost increments, false refusals and lost expiries', (t) => {
  const holds = (...steps: Step[]) => hasSerialOrder([step(0, 1, { writes: { a: '1 expires' } }), ...steps], ['a']);
  const add = (result?: number | string) =>
    step(2, 3, { updates: { a: { kind: 'increment', by: 2, max: 5, hasTtl: false, result } } });
  const keep = step(2, 3, { updates: { a: { kind: 'keepExpiry', content: 'new' } } });
  const read = (a: string) => step(4, 5, { reads: { a } });
  t.true(holds(add('above-max'), add(5), add(), read('5 expires')));
  t.true(holds(add('not-integer'), keep, read('new expires')));
  t.false(holds(add(3), add(3)));
  t.false(holds(add(), add(), read('3 expires')));
  t.false(holds(add(), add(), add()));
  t.false(holds(add('above-max')));
  t.false(holds(keep, read('new')));
});
