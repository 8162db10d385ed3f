/** Builds the operations and the final correctness check for a benchmark case. */
import type { BenchCluster } from '../bench-cluster.js';
import type { Operations } from '../../chaos/measure/closed-loop.js';
import { Counters } from '../load/counters.js';
import { clientOperations, type WorkloadData } from '../load/operations.js';
import type { Case } from '../plan.js';
import { countersOf, isCounterWorkload, workloadNamed } from '../load/workloads.js';

interface CaseOperations extends Operations {
  /** Checks the stored data after all operations have finished. Returns error counts by code. */
  audit(): Promise<Readonly<Record<string, number>>>;
}

export async function caseOperations(target: BenchCluster, one: Case, material: WorkloadData): Promise<CaseOperations> {
  const { workload, valueBytes, concurrency } = one;
  if (isCounterWorkload(workload)) {
    const plan = { callers: concurrency, counters: countersOf(workload), valueBytes, seed: material.seed };
    return Counters.prepare(() => target.cluster.connect({ name: 'bench-counter' }), plan);
  }
  const operations = clientOperations(target.client, workloadNamed(workload), material);
  return { ...operations, audit: () => Promise.resolve({}) };
}
