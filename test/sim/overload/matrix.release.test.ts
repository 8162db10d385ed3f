/** More generated traffic than contract.test.ts has time for, and every kind of restart. */
import test from 'ava';
import { checkRestart, DELAYS, simulate, testLastingOverload, testSlowNodes, testWorkThatFits } from './contract.js';
import { CostlySimulation } from './costly-simulation.js';

for (let seed = 1; seed <= 50; seed += 1) testWorkThatFits(seed);
for (let seed = 1; seed <= 30; seed += 1) testLastingOverload(seed);

for (let seed = 1; seed <= 12; seed += 1)
  for (const delay of Object.keys(DELAYS) as (keyof typeof DELAYS)[])
    for (const delayMs of [40, 80]) testSlowNodes(seed, delay, delayMs);

for (let seed = 1; seed <= 8; seed += 1) testLastingOverload(seed, { fastNode: 'n1' });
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
