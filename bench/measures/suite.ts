/** Runs benchmark cases in sequence. No-op echo requests are measured before and after each case as a baseline. */
import type { ProgressListener } from '../text/progress.js';
import type { BenchCluster } from '../bench-cluster.js';
import type { BenchOptions } from '../arguments.js';
import { caseOperations } from './case-operations.js';
import type { Operations } from '../../chaos/measure/closed-loop.js';
import { KeySequence } from '../load/key-sequence.js';
import { KeySpace } from '../load/key-space.js';
import { measure, type Measurement } from '../measure.js';
import { echoOperations, noOperations, Values, type WorkloadData } from '../load/operations.js';
import type { Case, Group, Plan } from '../plan.js';
import { DEFAULT_CONCURRENCY, DEFAULT_VALUE_BYTES } from '../plan.js';
import { onlyInserts } from '../load/workloads.js';

export interface CaseResult extends Case {
  readonly measure: Measurement;
  readonly echo: {
    /** Baseline throughput of no-op echo requests, averaged over the runs before and after this case. */
    readonly opsPerSecond: number;
    readonly before: Measurement;
    readonly after: Measurement;
  };
  /** Throughput as a fraction of the throughput of no-op echo requests, or null if no echo request succeeded. */
  readonly ratio: number | null;
  /**
   * CPU time of a no-op echo request divided by that of a real operation, or null if unavailable. It estimates the
   * throughput `ratio` on a machine with no background load or disk waits.
   */
  readonly cpuRatio: number | null;
}

/** The error that stopped a group of benchmark cases with the same value size and concurrency. */
export interface GroupFailure extends Omit<Group, 'cases'> {
  readonly reason: string;
}

interface SuiteResult {
  readonly results: readonly CaseResult[];
  readonly failures: readonly GroupFailure[];
}

type SuiteOptions = Pick<BenchOptions, 'seconds' | 'keys' | 'seed'>;

/** Warm-up for a workload that is already JIT-compiled, as a fraction of the measurement's duration. */
const REWARM_FRACTION = 0.25;

export class Suite {
  readonly #target: BenchCluster;
  readonly #options: SuiteOptions;
  readonly #watcher: ProgressListener;
  readonly #warm = new Set<string>();

  constructor(target: BenchCluster, options: SuiteOptions, watcher: ProgressListener) {
    this.#target = target;
    this.#options = options;
    this.#watcher = watcher;
  }

  /**
   * Runs every group of benchmark cases. If a group fails, its error is recorded and the remaining groups still run.
   */
  async run(plan: Plan): Promise<SuiteResult> {
    const results: CaseResult[] = [];
    const failures: GroupFailure[] = [];
    for (const group of plan.groups) {
      try {
        results.push(...(await this.#runGroup(group)));
      } catch (error) {
        const reason = error instanceof Error ? error.message : String(error);
        failures.push({ valueBytes: group.valueBytes, concurrency: group.concurrency, reason });
      }
    }
    return { results, failures };
  }

  async #runGroup({ valueBytes, concurrency, cases }: Group): Promise<CaseResult[]> {
    this.#target.checkNodes();
    const { keys, seed } = this.#options;
    const { space, unused, values } = await this.#target.load(valueBytes, keys, seed);
    const spaceOf = ({ workload }: Case): KeySpace => (onlyInserts(workload) ? unused : space);
    const material = (one: Case) => ({ keys: new KeySequence(spaceOf(one), one.distribution, seed), values, seed });
    const echoes = { keys: new KeySequence(space, 'uniform', seed), values };
    const echo = (): Promise<Measurement> =>
      this.#measure('echo', valueBytes, concurrency, echoOperations(this.#target.echo, echoes));
    const results: CaseResult[] = [];
    let before = await echo();
    for (const one of cases) {
      const measured = await this.#measureCase(one, material(one));
      const after = await echo();
      results.push(caseResult(one, measured, before, after));
      before = after;
    }
    return results;
  }

  async #measureCase(one: Case, material: WorkloadData): Promise<Measurement> {
    const operations = await caseOperations(this.#target, one, material);
    const measured = await this.#measure(one.workload, one.valueBytes, one.concurrency, operations);
    return { ...measured, errors: { ...measured.errors, ...(await operations.audit()) } };
  }

  async #measure(name: string, valueBytes: number, concurrency: number, operations: Operations): Promise<Measurement> {
    const title = `${name}, ${valueBytes} B, ${concurrency} in flight`;
    this.#watcher.begins(title);
    const measureMs = this.#options.seconds * 1_000;
    const warmupMs = this.#warm.has(name) ? measureMs * REWARM_FRACTION : measureMs;
    const measured = await measure(operations, { concurrency, warmupMs, measureMs, processes: this.#target.processes });
    this.#target.checkNodes();
    this.#warm.add(name);
    this.#watcher.ended(title, measured);
    return measured;
  }
}

/** Returns the number of measurements in a benchmark plan, including the echo baselines between cases. */
export function measuresOf(plan: Plan): number {
  return plan.groups.reduce((sum, { cases }) => sum + 2 * cases.length + 1, 0);
}

/** Measures the load generator's own overhead, using no-op operations. */
export async function measureDriver({ seconds, keys, seed }: SuiteOptions): Promise<Measurement> {
  const operations = noOperations({
    keys: new KeySequence(new KeySpace(keys, DEFAULT_VALUE_BYTES), 'uniform', seed),
    values: new Values(DEFAULT_VALUE_BYTES, seed),
  });
  const measureMs = Math.min(1, seconds) * 1_000;
  const processes = [{ name: 'client', pid: process.pid }];
  return measure(operations, { concurrency: DEFAULT_CONCURRENCY, warmupMs: measureMs / 2, measureMs, processes });
}

function caseResult(one: Case, measured: Measurement, before: Measurement, after: Measurement): CaseResult {
  const opsPerSecond = (before.opsPerSecond + after.opsPerSecond) / 2;
  const ratio = opsPerSecond > 0 ? measured.opsPerSecond / opsPerSecond : null;
  const [cost, first, second] = [measured, before, after].map(cpuMicrosPerOperation);
  const cpuRatio = cost && first && second ? (first + second) / 2 / cost : null;
  return { ...one, measure: measured, echo: { opsPerSecond, before, after }, ratio, cpuRatio };
}

/** Returns the CPU time per operation, summed over all processes. */
function cpuMicrosPerOperation({ cpu }: Measurement): number | null {
  return cpu.reduce<number | null>((sum, cost) => {
    return sum === null || cost.cpuMicrosPerOperation === null ? null : sum + cost.cpuMicrosPerOperation;
  }, 0);
}
