/** Every kind of call under every overload. spikes.test.ts runs a sample of these. */
import test from 'ava';
import { CostlySimulation } from './costly-simulation.js';
import { checkRestart, checkSpike, titleOf, WORKLOADS, type Spike } from './spike.js';

for (const workload of Object.keys(WORKLOADS) as Spike['workload'][])
  for (const times of [2, 5])
    for (const clients of [1, 8, 32]) {
      const spike = { workload, times, clients };
      test.serial(titleOf(spike), (t) => {
        const simulation = new CostlySimulation(times * clients);
        return simulation.run(() => checkSpike(t, simulation, spike));
      });
    }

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
