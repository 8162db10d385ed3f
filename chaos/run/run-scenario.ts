/** Runs a scenario on a new cluster: workload and faults, then healing, convergence and all checkers. */
import { nodesMatching } from '../../cluster/node-selection.js';
import type { Client } from '../../src/client/client.js';
import { CLOCK_BOUND_MS } from '../../src/core/defaults.js';
import type { Level } from '../../src/core/level.js';
import { checkOptions, type OptionNames } from '../../src/core/options/option-names.js';
import type { Policy } from '../../src/core/policy.js';
import { check, undecidedIf, withVerdict, type CheckResult } from '../check.js';
import { checkCounters } from '../checkers/counters.js';
import { isAcknowledged, pairOperations, type Operation } from '../checkers/operation.js';
import type { AsyncWriteLimits } from '../checkers/async-writes.js';
import type { HistoryEvent } from '../history.js';
import { historyTimeMs } from '../history-writer.js';
import type { Action } from '../scenario/actions.js';
import type { Scenario } from '../scenario/scenario.js';
import type { SystemUnderTest } from '../system-under-test.js';
import { COUNTER_PREFIX, WORKLOADS, writersAtOne } from '../workloads.js';
import type { Workload } from '../workload.js';
import { Callers } from './callers.js';
import {
  hasAsyncWrites,
  supportedPolicies,
  assertScenarioSupported,
  startSystemUnderTest,
  type Engine,
  type EngineOptions,
} from './engines.js';
import { measure, type RunMetrics } from './run-metrics.js';
import { awaitConvergence, recordFinalReads, repair, type ConvergenceResult } from './replica-convergence.js';
import { StepPlayer, type Pacer, type Span } from './step-player.js';
import { checkTotals } from '../bank/accounts.js';
import { checkLocks } from '../bank/locks.js';
import type { Verdict } from '../checkers/verdict.js';

export interface RunOptions extends EngineOptions {
  readonly seed: number;
  /** Mean pause between a caller's calls, in milliseconds. Default: 8. */
  readonly pauseMs?: number | undefined;
  readonly watcher?: RunWatcher | undefined;
}

const RUN_OPTION_NAMES: OptionNames<RunOptions> = {
  engine: true,
  policy: true,
  seed: true,
  toxiproxy: true,
  pauseMs: true,
  watcher: true,
};

export type RunPhase = 'starting' | 'running' | 'healing' | 'converging' | 'checking';

/** Receives a run's progress. `history` is the live array and keeps growing. */
export interface RunWatcher {
  phase(phase: RunPhase, history: readonly HistoryEvent[]): void;
  span(span: Span, what: 'begins' | 'confirmed' | 'ends'): void;
  /**
   * Awaited before a step begins, a fault is healed or the run ends. The wait postpones the rest of the scenario, so a
   * test can let a slow machine confirm its faults and complete some calls. If it is set, the scenario also waits for
   * faults that are being healed.
   */
  beforeAdvance?(spans: readonly Span[], history: readonly HistoryEvent[]): Promise<void>;
}

export interface RunResult {
  readonly scenario: Scenario;
  readonly engine: Engine;
  readonly policy: Policy;
  readonly seed: number;
  readonly toxiproxy: string;
  readonly history: readonly HistoryEvent[];
  /** When the workload started, on the clock of the history's events. */
  readonly startMs: number;
  readonly spans: readonly Span[];
  readonly measured: RunMetrics;
  readonly settledMs: number | undefined;
  readonly result: CheckResult;
}

/**
 * How long replicas may take to converge. Covers tombstone collection, hinted handoff and anti-entropy on a slow
 * machine.
 */
const CONVERGENCE_TIMEOUT_MS = 90_000;
const CALL_TIMEOUT_MS = 2_000;
const PAUSE_MS = 8;
/** Half of the calls use the policy's default level, and the rest an explicit one. */
const LEVELS: readonly (Level | undefined)[] = [undefined, undefined, undefined, 'QUORUM', 'ONE', 'ALL'];
/** The actions that end a node's process or destroy its data. */
const LOSSY_ACTIONS: readonly Action['kind'][] = [
  ...(['kill', 'restart', 'power-cut', 'remove', 'replace'] as const),
  ...(['lose-disk', 'rollback-disk', 'flip-bits'] as const),
];

/**
 * Starts a cluster, runs the scenario's workloads and faults, checks the history and stops the cluster. Violations are
 * reported in `result`, not thrown.
 *
 * @throws INVALID_ARGUMENT if an option is unknown, or the engine does not support the scenario or policy.
 * @throws TIMEOUT if the nodes do not reconnect after healing.
 * @example
 * ```ts
 * const { result } = await runScenario(await findScenario('split-brain'), { policy: 'PC/EC', seed: 1 });
 * console.log(renderVerdicts(result));
 * ```
 */
export async function runScenario(scenario: Scenario, options: RunOptions): Promise<RunResult> {
  checkOptions('runScenario', options, RUN_OPTION_NAMES);
  const { engine, policy, toxiproxy, watcher } = options;
  assertScenarioSupported(engine, scenario);
  supportedPolicies(engine, [policy]);
  watcher?.phase('starting', []);
  const { nodes, replicas, zones = [], zoneLatency } = scenario;
  const zoned = zones.length === 0 ? {} : { zones, zoneLatency };
  const cluster = await startSystemUnderTest({ engine, policy, toxiproxy }, { nodes, replicas, ...zoned });
  try {
    return await runOnCluster(cluster, await connectPinnedClients(cluster), scenario, options);
  } finally {
    await cluster.stop();
  }
}

/** Returns one client per node, each in that node's zone and connected only to that node. */
export async function connectPinnedClients(cluster: SystemUnderTest): Promise<Map<string, Client>> {
  const clients = new Map<string, Client>();
  for (const { id, address, zone } of cluster.nodes) {
    clients.set(id, await cluster.connect({ nodes: [address], discover: false, name: `at-${id}`, zone }));
  }
  return clients;
}

function pacerOf(watcher: RunWatcher | undefined, history: readonly HistoryEvent[]): Pacer | undefined {
  const beforeAdvance = watcher?.beforeAdvance?.bind(watcher);
  return beforeAdvance && ((spans) => beforeAdvance(spans, history));
}

async function runOnCluster(
  cluster: SystemUnderTest,
  pinned: ReadonlyMap<string, Client>,
  scenario: Scenario,
  { engine = 'fulcrum', policy, seed, pauseMs = PAUSE_MS, watcher }: RunOptions,
): Promise<RunResult> {
  const { replicas, steps, seconds } = scenario;
  const history: HistoryEvent[] = [];
  const limits = asyncWriteLimitsOf(scenario, engine, policy);
  const mixesWrites = limits !== undefined;
  const workloads = scenario.workloads.map((name) =>
    WORKLOADS[name]({ levels: LEVELS, timeoutMs: CALL_TIMEOUT_MS, mixesWrites }),
  );
  const keys = workloads.flatMap((workload) => workload.keys);
  const player = new StepPlayer(cluster, (span, what) => watcher?.span(span, what), pacerOf(watcher, history), seed);
  const any = await cluster.connect({ name: 'any' });
  const clients = new Map([...pinned, ['any', any]]);
  for (const client of scenario.clients ?? []) clients.set(client.name, await cluster.connect(client));
  const endObserving = await observe(workloads, any);
  watcher?.phase('running', history);
  const startMs = historyTimeMs();
  const all = mixesWrites ? [...workloads, ...writersAtOne(workloads, clients.size)] : workloads;
  const callers = new Callers({ clients, workloads: all, seed, pauseMs, into: history });
  const bank = workloads.find(({ name }) => name === 'bank');
  try {
    // With the bank workload, stop the callers before the final heal. Later calls would release leftover transaction
    // locks, and the run checks that the nodes do that by themselves.
    await player.play(steps, seconds * 1_000, bank && (() => callers.stop()));
  } finally {
    await callers.stop();
  }
  const endMs = historyTimeMs();
  watcher?.phase('healing', history);
  await cluster.heal();
  watcher?.phase('converging', history);
  const locks = bank ? await checkLocks(cluster, bank.keys) : undefined;
  const late = scenario.late?.flatMap((name) => nodesMatching(cluster.nodes, name).map(({ id }) => id));
  // Connect to each node again, because nodes may have joined or left during the run.
  const present = await connectPinnedClients(cluster);
  if (engine === 'cassandra') await repair(keys, any);
  const admin = await cluster.admin?.();
  const converged = await awaitConvergence({ clients: present, admin, replicas, keys, late }, CONVERGENCE_TIMEOUT_MS);
  await recordFinalReads(keys, any, history);
  watcher?.phase('checking', history);
  const operations = pairOperations(history);
  const checked = (await endObserving()).reduce(withVerdict, runAllCheckers(history, replicas, converged, limits));
  const judged = undecidedIf(checked, inconclusiveRunReason(player.spans, operations));
  return {
    scenario,
    engine,
    policy,
    seed,
    toxiproxy: cluster.toxiproxy.kind,
    history,
    startMs,
    spans: player.spans,
    measured: measure(operations, startMs, endMs),
    settledMs: converged.tookMs,
    result: locks === undefined ? judged : withBankVerdicts(judged, locks, operations),
  };
}

/** Returns undefined if the run may have last-writer-wins writes. */
function asyncWriteLimitsOf({ steps, nodes }: Scenario, engine: Engine, policy: Policy): AsyncWriteLimits | undefined {
  const has = (kinds: readonly Action['kind'][]): boolean => steps.some(({ action }) => kinds.includes(action.kind));
  if (!hasAsyncWrites(engine, policy) || has(['policy'])) return undefined;
  // A step may name a zone, so one that can lose a write counts against every node that the run can have.
  const ids = Array.from({ length: nodes + steps.length }, (_, at) => `n${at + 1}`);
  return {
    clockSkewMs: has(['skew', 'drift']) ? Infinity : CLOCK_BOUND_MS,
    failedNodes: has(LOSSY_ACTIONS) ? ids : [],
  };
}

/** Starts the workloads' own checks. Returns a function that ends them. */
async function observe(workloads: readonly Workload[], client: Client): Promise<() => Promise<Verdict[]>> {
  const ends = await Promise.all(workloads.flatMap((workload) => workload.observe?.(client) ?? []));
  return async () => (await Promise.all(ends.map((end) => end()))).flat();
}

/** Runs all checkers on a history and, if `converged` is provided, on the replicas' final records. */
export function runAllCheckers(
  history: readonly HistoryEvent[],
  replicas: number,
  converged?: ConvergenceResult,
  asyncWrites?: AsyncWriteLimits,
): CheckResult {
  const result = check(history, {
    replicas,
    dumps: converged?.dumps,
    replicasOf: converged?.replicasOf,
    asyncWrites,
  });
  return withVerdict(
    result,
    checkCounters(pairOperations(history), (key) => key.startsWith(COUNTER_PREFIX)),
  );
}

function withBankVerdicts(result: CheckResult, locks: Verdict, operations: readonly Operation[]): CheckResult {
  const hasTransfer = operations.some((one) => one.kind === 'commit' && isAcknowledged(one));
  const withTotals = withVerdict(result, checkTotals(operations));
  const all = withVerdict(undecidedIf(withTotals, hasTransfer ? undefined : 'No transfer succeeded.'), locks);
  const isUnreported = all.verdict === 'undecided' && locks.verdict === 'undecided';
  return isUnreported ? { ...all, reason: 'A node did not report its locks.' } : all;
}

/** Returns why a run proves nothing about behaviour under faults, or undefined. */
export function inconclusiveRunReason(spans: readonly Span[], operations: readonly Operation[]): string | undefined {
  if (spans.every(({ title, problem }) => title === 'heal' || problem !== undefined)) return 'No fault took effect.';
  return workloadProblem(operations);
}

/** Returns why the operations of a run prove nothing, with or without faults, or undefined. */
export function workloadProblem(operations: readonly Operation[]): string | undefined {
  if (!operations.some(isAcknowledged)) return 'No write succeeded, so none could have been lost.';
  const finals = operations.filter(({ final }) => final);
  const isUnread = finals.length > 0 && finals.every(({ outcome }) => outcome !== 'ok');
  return isUnread ? 'No key could be read after the faults were healed.' : undefined;
}
