/** More generated traffic than contract.test.ts has time for, and every kind of restart. */
import test from 'ava';
import {
  checkRestart,
  DELAYS,
  simulate,
  testLastingOverload,
  withoutNodeLimits,
  testSlowdowns,
  testSlowNodes,
  testWorkThatFits,
} from './contract.js';
import { CostlySimulation } from './costly-simulation.js';
import { codesOf, Load, slowestMs, WORKLOADS, type Workload } from './spike.js';

for (let seed = 1; seed <= 50; seed += 1) testWorkThatFits(seed);
// Pools of many clients and mixed kinds of write, which fit only if flows that have fallen behind share one order.
for (const seed of [52, 60, 67, 127, 137, 203, 219, 267, 462]) testWorkThatFits(seed);
for (let seed = 1; seed <= 30; seed += 1) testLastingOverload(seed);
// Mixed writes and commits, which need a common limit.
for (const seed of [216, 475]) testWorkThatFits(seed);
testLastingOverload(31);
// Pools whose first calls use more than 70 % of their time in the nodes' queues.
for (const seed of [90, 244]) testWorkThatFits(seed);
// These fit a single queue only by making reads wait behind writes, which property 3 rules out.
for (const seed of [118, 292, 432]) testWorkThatFits(seed, { readsApart: true });

for (let seed = 1; seed <= 12; seed += 1)
  for (const delay of Object.keys(DELAYS) as (keyof typeof DELAYS)[])
    for (const delayMs of [40, 80]) testSlowNodes(seed, delay, delayMs);

for (let seed = 1; seed <= 8; seed += 1) testLastingOverload(seed, { fastNode: 'n1' });
for (let seed = 1; seed <= 28; seed += 1) testSlowdowns(seed);
for (const seed of [1, 3]) testLastingOverload(seed, { kinds: ['counter commits'] });

for (const workload of ['inserts', 'idempotent puts', 'commits', '8 KiB values'] as const)
  for (const clients of [1, 32])
    for (const outageMs of [0, 3_300])
      test.serial(
        `${workload} from ${clients} clients on nodes restarted after ${outageMs} ms leave no outcome unknown`,
        (t) => {
          const simulation = new CostlySimulation();
          return simulation.run(() => checkRestart(t, simulation, { workload, clients }, { outageMs }));
        },
      );

for (const workload of ['inserts', 'idempotent puts'] as const)
  test.serial(`${workload} that waited for restarted nodes may use all of their remaining time`, (t) => {
    const simulation = new CostlySimulation(3);
    const load = { perSecond: 702, outageMs: 3_000 };
    return simulation.run(() => checkRestart(t, simulation, { workload, clients: 32 }, load));
  });

simulate('the writes that waited through an outage leave no outcome unknown', (t, simulation) =>
  checkRestart(t, simulation, { workload: 'inserts', clients: 8 }, { perSecond: 6_000, outageMs: 3_300 }),
);

test.serial('the limits of busy nodes in distant zones leave little capacity unused', async (t) => {
  const insert: Workload = (client, index) => client.put(`far/${index}`, index, { timeoutMs: 10_000 });
  const completed = async (): Promise<number> => {
    const simulation = new CostlySimulation();
    let count = 0;
    await simulation.run(async () => {
      const load = new Load(simulation, [await simulation.connect()], insert);
      simulation.slowdown = simulation.sdkSlowdown = 0.25;
      simulation.cluster.network.options.distanceMs = (from, to) => (from === to ? 0.5 : 100);
      await simulation.sleep(15_000);
      const endMs = simulation.clock.monotonicMs() + 7_000;
      const calls = await load.closedLoop(5_000, 7_000);
      t.deepEqual(codesOf(calls), ['ok']);
      count = calls.filter(({ endedMs }) => endedMs > endMs - 4_000 && endedMs <= endMs).length;
    });
    return count;
  };
  const goodput = (await completed()) / (await withoutNodeLimits(completed));
  t.log(goodput);
  t.true(goodput >= 0.8);
});

simulate('3,000 callers on nodes with slow disks are at most twice as slow as a few', async (t, simulation) => {
  const load = new Load(simulation, [await simulation.connect()], WORKLOADS.inserts);
  simulation.slowdown = simulation.sdkSlowdown = 0.05;
  for (const { disk } of simulation.cluster.nodes) disk.speed.writeMs = 100;
  const few = await load.closedLoop(64, 3_000);
  const lateMs = simulation.clock.monotonicMs() + 2_000;
  const many = await load.closedLoop(3_000, 3_000);
  const manyMs = slowestMs(many.filter(({ startedMs }) => startedMs > lateMs));
  t.log(slowestMs(few), manyMs);
  t.deepEqual(codesOf(many), ['ok']);
  t.true(manyMs < 2 * slowestMs(few));
});
