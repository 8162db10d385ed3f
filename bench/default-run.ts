/**
 * The benchmark that `npm run bench` runs by default. It measures the load generator's overhead and the selected
 * workloads, then checks the performance targets.
 */
import type { BenchOptions } from './arguments.js';
import { BenchCluster } from './bench-cluster.js';
import { currentLoad, machineFacts, machineWarnings, backgroundLoadWarning } from '../chaos/measure/machine.js';
import { checkTargets, type ClusterShape } from './targets.js';
import { measurePaging, DEFAULT_PAGING_PLAN } from './measures/paging.js';
import { isUnfiltered, planOf } from './plan.js';
import { BackgroundLoad } from './profile/background-load.js';
import { Progress } from './text/progress.js';
import type { Report } from './report/report.js';
import { measureInstrumentation, DEFAULT_INSTRUMENTATION_PLAN } from './measures/instrumentation-overhead.js';
import { measureDriver, measuresOf, Suite } from './measures/suite.js';

export async function benchmark(options: BenchOptions): Promise<Report> {
  const loadAverage = currentLoad();
  const plan =
    options.paging === true || options.watching === true ? { groups: [], leftOut: [] } : planOf(options.selection);
  const driver = await measureDriver(options);
  await using target = await BenchCluster.start(options);
  const machine = machineFacts(target.folder, loadAverage);
  const cluster = shapeOf(target);
  const others = new BackgroundLoad(target.processes);
  const progress = new Progress(measuresOf(plan));
  try {
    const { results, failures } = await new Suite(target, options, progress).run(plan);
    const isUsual = isUnfiltered(options.selection) && options.paging !== true && options.watching !== true;
    const withPages = options.paging === true || options.chart !== undefined || isUsual;
    const paging = withPages ? await measurePaging(target.client, DEFAULT_PAGING_PLAN) : null;
    const { seconds, keys, seed } = options;
    const withWatching = options.watching === true || isUsual;
    const watching = withWatching
      ? await measureInstrumentation(target, { ...DEFAULT_INSTRUMENTATION_PLAN, keys, seed })
      : null;
    const othersCores = others.cores();
    const busy = backgroundLoadWarning(othersCores, machine.cores);
    return {
      machine,
      cluster,
      options: { seconds, keys, seed },
      driver,
      results,
      failures,
      paging,
      watching,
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
