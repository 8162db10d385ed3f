/** Measures the PACELC matrix, using a new cluster for each store and policy. */
import { currentLoad, machineFacts, type MachineFacts } from '../measure/machine.js';
import { tmpdir } from 'node:os';
import type { Policy } from '../../src/core/policy.js';
import { startSystemUnderTest, type Engine, type EngineOptions } from '../run/engines.js';
import { connectPinnedClients } from '../run/run-scenario.js';
import { phasesOf, type Phase } from './matrix-dimensions.js';
import type { Cell } from './evaluate-cell.js';
import { runPhase, warmUp, type PhaseResult } from './run-phase.js';

interface MatrixOptions extends Pick<EngineOptions, 'toxiproxy'> {
  /** The stores to measure. They run one at a time. */
  readonly engines: readonly Engine[];
  readonly policies: readonly Policy[];
  /** Duration of each measurement, in seconds. */
  readonly seconds: number;
  readonly seed: number;
  /** Number of extra operations to run after each linearizable measurement. They are checked but not timed. */
  readonly burst: number;
  readonly onPhase?: ((phase: Phase, done: number, total: number, result: PhaseResult | undefined) => void) | undefined;
}

export interface Matrix {
  readonly engines: readonly Engine[];
  readonly machine: MachineFacts;
  readonly toxiproxy: string;
  readonly secondsPerPhase: number;
  readonly seed: number;
  readonly operations: number;
  readonly checkedLinearizable: number;
  readonly linearizabilityViolations: number;
  /** Violations found by any checker, including those in the extra calls that are not timed. */
  readonly violations: number;
  readonly problems: readonly string[];
  /** The rows of the results table. Fulcrum's and Cassandra's rows for the same settings are adjacent. */
  readonly cells: readonly Cell[];
}

/** Warm-up time per cluster. Without it, the first measurements include JIT compilation. */
const WARM_UP_SECONDS = 20;

export async function measureMatrix(options: MatrixOptions): Promise<Matrix> {
  const { engines, policies, seconds, toxiproxy } = options;
  const machine = machineFacts(tmpdir(), currentLoad());
  const runs = policies.flatMap((policy) => engines.map((engine) => phasesOf(engine, policy)));
  const total = runs.flat().length;
  const results: PhaseResult[] = [];
  let proxies = '';
  for (const phases of runs) {
    const { engine, policy } = phases[0]!;
    const cluster = await startSystemUnderTest({ engine, policy, toxiproxy });
    proxies = cluster.toxiproxy.kind;
    try {
      const clients = await connectPinnedClients(cluster);
      await warmUp({ clients, seconds: WARM_UP_SECONDS, seed: options.seed });
      for (const [index, phase] of phases.entries()) {
        options.onPhase?.(phase, results.length, total, undefined);
        // Every store gets the same seed, and therefore the same workload.
        const seed = options.seed + policies.indexOf(policy) * phases.length + index;
        const result = await runPhase(phase, { cluster, clients, seconds, seed, burst: options.burst });
        results.push(result);
        options.onPhase?.(phase, results.length, total, result);
      }
    } finally {
      await cluster.stop();
    }
  }
  const cells = interleaveEngines(results.flatMap((result) => result.cells));
  const sum = (of: (result: PhaseResult) => number): number => results.reduce((total, one) => total + of(one), 0);
  return {
    engines,
    machine,
    toxiproxy: proxies,
    secondsPerPhase: seconds,
    seed: options.seed,
    operations: cells.reduce((total, { calls }) => total + calls, 0),
    checkedLinearizable: sum((one) => one.checkedLinearizable),
    linearizabilityViolations: sum((one) => one.linearizabilityViolations),
    violations: sum((one) => one.violations),
    problems: results.flatMap(({ problems }) => problems),
    cells,
  };
}

function interleaveEngines(cells: readonly Cell[]): Cell[] {
  const rowOf = ({ policy, level, condition, side }: Cell): string => [policy, level, condition, side].join();
  const rows = [...new Set(cells.map(rowOf))];
  return rows.flatMap((row) => cells.filter((cell) => rowOf(cell) === row));
}
