/** Performance targets for `--check-marks`, as fractions of the throughput of no-op echo requests in the same run. */
import type { Case } from './plan.js';
import type { WorkloadName } from './load/workloads.js';

interface PerformanceTarget {
  readonly workload: WorkloadName;
  /** Minimum throughput, as a fraction of the throughput of no-op echo requests. */
  readonly least: number;
}

const TARGETS: readonly PerformanceTarget[] = [
  { workload: 'get-one', least: 0.6 },
  { workload: 'get-quorum', least: 0.35 },
  { workload: 'put-quorum', least: 0.12 },
];
/** The performance targets apply only to runs with the following workload and cluster settings. */
export const TARGET_CASE = { distribution: 'uniform', valueBytes: 100, concurrency: 256 } as const;
export const TARGET_CLUSTER = { nodes: 3, replicas: 3, policy: 'PC/EC' } as const;

export type Verdict = 'pass' | 'miss' | 'not measured';

export interface TargetOutcome extends PerformanceTarget {
  readonly ratio: number | null;
  readonly verdict: Verdict;
}

/** The fields of a benchmark result that are needed to check a performance target. */
export interface CheckedResult extends Case {
  readonly ratio: number | null;
  readonly measure: { readonly errors: Readonly<Record<string, number>> };
}

export interface ClusterShape {
  readonly nodes: number;
  readonly replicas: number;
  readonly policy: string;
}

/** Checks each performance target. A workload with errors misses its target regardless of its throughput. */
export function checkTargets(results: readonly CheckedResult[], shape: ClusterShape): TargetOutcome[] {
  return TARGETS.map((mark) => {
    const found = isTargetCluster(shape) ? results.find((result) => isAt(mark, result)) : undefined;
    if (found === undefined) return { ...mark, ratio: null, verdict: 'not measured' };
    const { ratio } = found;
    const failed = Object.keys(found.measure.errors).length > 0;
    return { ...mark, ratio, verdict: !failed && ratio !== null && ratio >= mark.least ? 'pass' : 'miss' };
  });
}

function isAt(mark: PerformanceTarget, result: CheckedResult): boolean {
  const { distribution, valueBytes, concurrency } = TARGET_CASE;
  if (result.workload !== mark.workload || result.distribution !== distribution) return false;
  return result.valueBytes === valueBytes && result.concurrency === concurrency;
}

function isTargetCluster({ nodes, replicas, policy }: ClusterShape): boolean {
  return nodes === TARGET_CLUSTER.nodes && replicas === TARGET_CLUSTER.replicas && policy === TARGET_CLUSTER.policy;
}
