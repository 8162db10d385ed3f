/**
 * The benchmark that `npm run bench` runs by default. It measures the load generator's overhead and the selected
 * workloads, then checks the performance targets.
 */
import type { BenchOptions } from './arguments.js';
import { BenchCluster } from './bench-cluster.js';
import { currentLoad, machineFacts, machineWarnings, backgroundLoadWarning } from '../chaos/measure/machine.js';
import { checkTargets, type ClusterShape } from './targets.js';
import { planOf } from './plan.js';
import { BackgroundLoad } from './profile/background-load.js';
import { Progress } from './text/progress.js';
import type { Report } from './report/report.js';
import { measureDriver, measuresOf, Suite } from './measures/suite.js';

export async function benchmark(options: BenchOptions): Promise<Report> {
  const loadAverage = currentLoad();
  const plan = planOf(options.selection);
  const driver = await measureDriver(options);
  await using target = await BenchCluster.start(options);
  const machine = machineFacts(target.folder, loadAverage);
  const cluster = shapeOf(target);
  const others = new BackgroundLoad(target.processes);
  const progress = new Progress(measuresOf(plan));
  try {
    const { results, failures } = await new Suite(target, options, progress).run(plan);
    const { seconds, keys, seed } = options;
    const othersCores = others.cores();
    const busy = backgroundLoadWarning(othersCores, machine.cores);
    return {
      machine,
      cluster,
      options: { seconds, keys, seed },
      driver,
      results,
      failures,
      leftOut: plan.leftOut,
      marks: checkTargets(results, cluster),
      othersCores,
      warnings: [...machineWarnings(machine), ...(busy === undefined ? [] : [busy])],
    };
  } finally {
    progress.stop();
  }
}

function shapeOf({ client }: BenchCluster): ClusterShape {
  const { nodes, replicas, policy } = client.cluster;
  return { nodes: nodes.length, replicas, policy };
}
