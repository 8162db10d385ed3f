/** Every kind of call under every overload. spikes.test.ts runs a sample of these. */
import test from 'ava';
import { CostlySimulation } from './costly-simulation.js';
import { checkSpike, titleOf, WORKLOADS, type Spike } from './spike.js';

for (const workload of Object.keys(WORKLOADS) as Spike['workload'][])
  for (const times of [2, 5])
    for (const clients of [1, 8, 32]) {
      const spike = { workload, times, clients };
      test.serial(titleOf(spike), (t) => {
        const simulation = new CostlySimulation(times * clients);
        return simulation.run(() => checkSpike(t, simulation, spike));
      });
    }
