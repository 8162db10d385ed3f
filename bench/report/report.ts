/** The JSON report of the default run, and the table rows derived from it. */
import type { MachineFacts } from '../../chaos/measure/machine.js';
import type { Column } from '../text/aligned-table.js';
import { errorCounts, machineLine, micros, milliseconds, share, thousands } from '../text/number-format.js';
import type { TargetOutcome, ClusterShape } from '../targets.js';
import type { Measurement } from '../measure.js';
import type { Case } from '../plan.js';
import type { CaseResult, GroupFailure } from '../measures/suite.js';

export interface Report {
  readonly machine: MachineFacts;
  readonly cluster: ClusterShape;
  readonly options: { readonly seconds: number; readonly keys: number; readonly seed: number };
  /** The load generator's own overhead, measured with no-op operations. */
  readonly driver: Measurement;
  readonly results: readonly CaseResult[];
  /** Groups of cases that could not be measured. */
  readonly failures: readonly GroupFailure[];
  readonly leftOut: readonly Case[];
  readonly marks: readonly TargetOutcome[];
  /** Cores used by unrelated processes during the run, or null if unavailable. */
  readonly othersCores: number | null;
  readonly warnings: readonly string[];
}

export const COLUMNS: readonly Column[] = [
  ['workload', false],
  ['keys', false],
  ['bytes', true],
  ['in flight', true],
  ['ops/s', true],
  ['p50 ms', true],
  ['p99 ms', true],
  ['p99.9 ms', true],
  ['client µs/op', true],
  ['node µs/op', true],
  ['echo ops/s', true],
  ['of echo', true],
  ['of echo by CPU', true],
  ['errors', false],
];

export function rowsOf(report: Report): string[][] {
  return report.results.map(({ measure, echo, ratio, cpuRatio, ...one }) => [
    one.workload,
    one.distribution,
    String(one.valueBytes),
    String(one.concurrency),
    thousands(measure.opsPerSecond),
    milliseconds(measure.latencyMs.p50),
    milliseconds(measure.latencyMs.p99),
    milliseconds(measure.latencyMs.p999),
    ...costs(measure),
    thousands(echo.opsPerSecond),
    share(ratio),
    share(cpuRatio),
    describeErrors({ measure, echo }),
  ]);
}

/** Returns the report's heading lines, which describe the machine, the cluster and the load generator's overhead. */
export function headingOf({ machine, cluster, options, driver }: Report): string[] {
  const driverMicros = driver.cpu[0]?.cpuMicrosPerOperation ?? null;
  return [
    machineLine(machine),
    `Cluster: ${cluster.nodes} node processes and the client on this machine, ${cluster.replicas} replicas, policy ${cluster.policy}; ` +
      `${thousands(options.keys)} keys, ${options.seconds} s per measurement, seed ${options.seed}.`,
    `Load generator overhead: ${micros(driverMicros)} µs per operation, included in "client µs/op".`,
  ];
}

export function targetLines(marks: readonly TargetOutcome[]): string[] {
  return marks.map(({ workload, least, ratio, verdict }) => {
    const measured = ratio === null ? '' : `: ${share(ratio)}`;
    return `${verdict.toUpperCase()}  ${workload} at least ${share(least)} of the echo ceiling${measured}`;
  });
}

/**
 * Formats the error counts of a workload and its baseline runs, such as `! WRONG_ANSWER 3`. Returns '' if there are
 * none.
 */
function describeErrors({ measure, echo }: Pick<CaseResult, 'measure' | 'echo'>): string {
  const own = errorCounts(measure.errors);
  const echoed = [...errorCounts(echo.before.errors), ...errorCounts(echo.after.errors)].map((text) => `echo: ${text}`);
  const all = [...own, ...echoed];
  return all.length === 0 ? '' : `! ${all.join(', ')}`;
}

/** Returns two table cells: the CPU time per operation of the client, and that of each node. */
function costs({ cpu }: Measurement): [string, string] {
  const [client, ...nodes] = cpu.map(({ cpuMicrosPerOperation }) => micros(cpuMicrosPerOperation));
  return [client ?? '-', nodes.join(' ')];
}
