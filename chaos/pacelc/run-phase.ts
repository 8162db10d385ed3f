/**
 * Runs one PACELC measurement: applies the network condition, runs the workload, heals the network and checks the
 * history.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../src/client/client.js';
import { CLOCK_BOUND_MS } from '../../src/core/defaults.js';
import { LEVELS } from '../../src/core/level.js';
import { ChaosCluster } from '../chaos-cluster.js';
import type { CheckResult } from '../check.js';
import type { ReplicaDump } from '../checkers/convergence.js';
import type { HistoryEvent } from '../history.js';
import { toHistoryValue } from '../history-writer.js';
import { Callers } from '../run/callers.js';
import { hasAsyncWrites } from '../run/engines.js';
import { awaitConvergence, recordFinalReads } from '../run/replica-convergence.js';
import { runAllCheckers } from '../run/run-scenario.js';
import type { SystemUnderTest } from '../system-under-test.js';
import { makeWorkloadKeys, evenReadWriteWorkload } from '../workloads.js';
import { runBurst, claimsLinearizable } from './burst.js';
import { isOnSide, PARTITION, sidesOf, SLOW_LINK_LATENCY_MS, type Phase } from './matrix-dimensions.js';
import { evaluateCell, type Cell, type ConflictLedgerLookup } from './evaluate-cell.js';

interface PhaseOptions {
  readonly cluster: SystemUnderTest;
  /** One client pinned to each node, by node id. */
  readonly clients: ReadonlyMap<string, Client>;
  readonly seconds: number;
  readonly seed: number;
  /** Number of extra linearizable operations to run after the measurement. They are checked but not timed. */
  readonly burst: number;
}

export interface PhaseResult {
  readonly cells: readonly Cell[];
  /** Operations whose receipts claimed linearizability and were checked. */
  readonly checkedLinearizable: number;
  readonly linearizabilityViolations: number;
  /** Violations found by any checker, including those in the extra calls that are not timed. */
  readonly violations: number;
  readonly problems: readonly string[];
}

const KEY_COUNT = 12;
/** Concurrent callers per node. */
const CALLERS_PER_NODE = 4;
/**
 * Mean pause between calls, which keeps the CPUs partly idle. Otherwise the measured latency would be time spent
 * waiting for a CPU, and a partition would seem to reduce it.
 */
const PAUSE_MS = 100;
const CALL_TIMEOUT_MS = 2_000;
const CONVERGENCE_TIMEOUT_MS = 60_000;
const SIDE_CONVERGENCE_TIMEOUT_MS = 1_000;
const CONFLICTS_MAX = 100_000;

export async function runPhase(phase: Phase, options: PhaseOptions): Promise<PhaseResult> {
  const { cluster, clients, seconds, seed } = options;
  const history: HistoryEvent[] = [];
  const keys = makeWorkloadKeys(`${phase.level}-${phase.condition}`, KEY_COUNT);
  await applyNetworkCondition(phase, cluster);
  const callers = new Callers({
    clients,
    workloads: Array.from({ length: CALLERS_PER_NODE }, (_, at) =>
      evenReadWriteWorkload(phase.level, keys, String(at), CALL_TIMEOUT_MS),
    ),
    seed,
    pauseMs: PAUSE_MS,
    failurePauseMs: PAUSE_MS,
    into: history,
  });
  await sleep(seconds * 1_000);
  await callers.stop();
  const more = claimsLinearizable(phase) ? await runBurst(phase, { clients, seed, wanted: options.burst }) : undefined;
  const beforeHeal = await dumpPartitionedReplicas(phase, options, keys);
  await cluster.heal();
  const all = [...keys, ...(more?.keys ?? [])];
  const reader = { clients, replicas: clients.size, keys: all };
  const converged = await awaitConvergence(reader, CONVERGENCE_TIMEOUT_MS);
  const last = [...clients.values()].at(-1)!;
  await recordFinalReads(keys, last, history);
  const limits = hasAsyncWrites(phase.engine, phase.policy) ? { clockSkewMs: CLOCK_BOUND_MS } : undefined;
  const result = runAllCheckers(history, clients.size, converged, limits);
  const results = [result];
  if (more !== undefined) {
    await recordFinalReads(more.keys, last, more.history);
    results.push(runAllCheckers(more.history, clients.size));
  }
  return {
    cells: evaluateCell(phase, history, result, await loadConflictLookup(cluster), beforeHeal),
    ...totalsOf(results),
  };
}

/** Runs unmeasured calls at every level to warm up the JIT compilers, particularly the JVM's. */
export async function warmUp({ clients, seconds, seed }: Omit<PhaseOptions, 'cluster' | 'burst'>): Promise<void> {
  const keys = makeWorkloadKeys('warm-up', KEY_COUNT);
  const workloads = LEVELS.map((level) => evenReadWriteWorkload(level, keys, level, CALL_TIMEOUT_MS));
  const callers = new Callers({ clients, workloads, seed, pauseMs: 0, into: [] });
  await sleep(seconds * 1_000);
  await callers.stop();
}

/** Reads the records on each side of a partition, for comparison with the conflict ledger, which only Fulcrum has. */
async function dumpPartitionedReplicas(
  { engine, condition }: Phase,
  { clients }: PhaseOptions,
  keys: readonly string[],
): Promise<ReplicaDump[]> {
  if (engine !== 'fulcrum' || condition !== 'partition') return [];
  const sides = sidesOf(condition).map((side) => {
    const own = new Map([...clients].filter(([node]) => isOnSide(side, node)));
    return awaitConvergence({ clients: own, replicas: own.size, keys }, SIDE_CONVERGENCE_TIMEOUT_MS);
  });
  return (await Promise.all(sides)).flatMap(({ dumps }) => dumps);
}

/**
 * Returns a predicate that tests whether the cluster reported a write as discarded in a conflict. Cassandra does not
 * report conflicts, so its predicate is always false.
 */
async function loadConflictLookup(cluster: SystemUnderTest): Promise<ConflictLedgerLookup> {
  if (!(cluster instanceof ChaosCluster)) return () => false;
  const { conflicts } = await cluster.conflicts({ limit: CONFLICTS_MAX });
  const listed = new Set(conflicts.map(({ key, discarded }) => `${key} ${toHistoryValue(discarded.value)}`));
  return (key, value) => listed.has(`${key} ${value}`);
}

function totalsOf(results: readonly CheckResult[]): Omit<PhaseResult, 'cells'> {
  const verdicts = results.flatMap((result) => result.verdicts);
  const linearizability = verdicts.filter(({ checker }) => checker === 'linearizability');
  return {
    checkedLinearizable: linearizability.reduce((sum, { checkedOperations }) => sum + checkedOperations, 0),
    linearizabilityViolations: linearizability.reduce((sum, { violations }) => sum + violations.length, 0),
    violations: verdicts.reduce((sum, { violations }) => sum + violations.length, 0),
    problems: verdicts.flatMap(({ checker, violations, undecidedKeys }) => [
      ...violations.slice(0, 2).map(({ key, explanation }) => `${checker}: key ${key}: ${explanation}`),
      ...(undecidedKeys.length > 0 ? [`${checker}: ${undecidedKeys.length} keys exceeded the search budget`] : []),
    ]),
  };
}

async function applyNetworkCondition({ condition }: Phase, cluster: SystemUnderTest): Promise<void> {
  if (condition === 'slow') await cluster.latency('*', '*', SLOW_LINK_LATENCY_MS);
  if (condition === 'partition') await cluster.partition(PARTITION);
}
