/** Measures the cost of a rebalance: client throughput before, during and after a membership change. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { LocalCluster } from '../../cluster/index.js';
import type { BenchOptions } from '../arguments.js';
import { BenchCluster } from '../bench-cluster.js';
import { ClosedLoop, type Operations } from '../../chaos/measure/closed-loop.js';
import { KeySequence } from '../load/key-sequence.js';
import { clientOperations } from '../load/operations.js';
import { workloadNamed } from '../load/workloads.js';
import type { MeasuredProcess } from '../measure.js';
import { DEFAULT_VALUE_BYTES } from '../plan.js';
import { cpuMicrosOf, stolenMicros } from '../process-cpu.js';
import { alignedTable, type Column } from '../text/aligned-table.js';
import { share, thousands } from '../text/number-format.js';
import { Progress } from '../text/progress.js';

const CALLERS = 64;
const POLL_MS = 100;
/** Delay between requesting a membership change and killing a node. It is long enough for rebalancing to begin. */
const KILL_AFTER_MS = 10_000;

interface Change {
  /** How many more nodes than `--nodes` the cluster has before this membership change. */
  readonly more: number;
  title(nodes: number): string;
  make(cluster: LocalCluster, last: string): Promise<unknown>;
}

/** A sequence of membership changes applied to one cluster. */
type Scenario = readonly Change[];

const ADD: Omit<Change, 'more'> = {
  title: (nodes) => `${nodes} nodes to ${nodes + 1}`,
  make: (cluster) => cluster.add(),
};
const REMOVE: Omit<Change, 'more'> = {
  title: (nodes) => `${nodes} nodes to ${nodes - 1}`,
  make: (cluster, last) => cluster.remove(last),
};

const GROW_AND_SHRINK: readonly Change[] = [
  { ...ADD, more: 0 },
  { ...ADD, more: 1 },
  { ...REMOVE, more: 2 },
  { ...REMOVE, more: 1 },
];

/**
 * Membership changes that are each measured on a new cluster. A new cluster is the worst case, because its rebalancing
 * code is not yet JIT-compiled.
 */
const FIRST_CHANGES: readonly Change[] = [
  ...GROW_AND_SHRINK,
  { more: 0, title: () => 'a new disk', make: (cluster, last) => cluster.replace(last) },
  // Control case: the cost of a restart without rebalancing.
  { more: 0, title: () => 'only a restart', make: killAndRestart },
  ...GROW_AND_SHRINK.map(withKill),
];

export const SCENARIOS: readonly Scenario[] = [
  ...FIRST_CHANGES.map((change) => [change]),
  GROW_AND_SHRINK.map(withKill).map((change) => ({ ...change, title: (nodes) => `in a row: ${change.title(nodes)}` })),
];

/** Returns a variant of the membership change during which node n2 is killed and restarted. */
function withKill(change: Change): Change {
  return {
    more: change.more,
    title: (nodes) => `${change.title(nodes)}, with a kill`,
    make: (cluster, last) =>
      Promise.all([change.make(cluster, last), sleep(KILL_AFTER_MS).then(() => killAndRestart(cluster, 'n2'))]),
  };
}

async function killAndRestart(cluster: LocalCluster, node: string): Promise<void> {
  await cluster.kill(node);
  await cluster.restart(node);
}

interface RebalancingRow {
  readonly change: string;
  readonly before: Span;
  readonly during: Span;
  /** Performance immediately after the membership change, while first writes to moved keys need an extra disk sync. */
  readonly after: Span;
  /**
   * Steady-state performance after the membership change. All nodes share one machine, so adding one lowers throughput.
   */
  readonly atRest: Span;
}

type Options = Pick<BenchOptions, 'moving' | 'seconds' | 'warmup' | 'keys' | 'seed' | 'nodes' | 'replicas' | 'policy'>;

export async function measureRebalancing(
  options: Options,
  scenarios = chosenBy(options),
): Promise<readonly RebalancingRow[]> {
  const progress = new Progress(scenarios.flat().length);
  const rows: RebalancingRow[] = [];
  for (const scenario of scenarios)
    for await (const row of measureScenario(scenario, options)) {
      progress.ended(row.change, { opsPerSecond: row.during.perSecond });
      rows.push(row);
    }
  progress.stop();
  return rows;
}

/** Returns the benchmark scenarios to run. Text passed to `--moving` filters them by the title of their first step. */
function chosenBy({ moving, nodes }: Options): readonly Scenario[] {
  if (typeof moving !== 'string') return SCENARIOS;
  const titles = SCENARIOS.map(([first]) => first!.title(nodes + first!.more));
  const chosen = SCENARIOS.filter((_, at) => titles[at]!.includes(moving));
  if (chosen.length > 0) return chosen;
  throw new Error(`No row of --moving has "${moving}" in its title. Available rows: ${titles.join('; ')}.`);
}

async function* measureScenario(scenario: Scenario, options: Options): AsyncGenerator<RebalancingRow> {
  await using bench = await BenchCluster.start({ ...options, nodes: options.nodes + scenario[0]!.more });
  const { space, values } = await bench.load(DEFAULT_VALUE_BYTES, options.keys, options.seed);
  const material = { keys: new KeySequence(space, 'uniform', options.seed), values, seed: options.seed };
  const operations = clientOperations(bench.client, { ...workloadNamed('ycsb-a'), level: 'QUORUM' }, material);
  const load = new SampledLoad(operations, () => bench.processes);
  const [steadyMs, warmupMs] = [options.seconds * 1_000, options.warmup * 1_000];
  for (const [done, change] of scenario.entries()) {
    // Wait twice as long if another membership change has just run. Otherwise its lingering slowdown would lower the
    // baseline throughput and hide the cost of the next change.
    await sleep(done === 0 ? warmupMs : 2 * warmupMs);
    // Measure the baseline over a long interval, because throughput over a few seconds can vary by 20%.
    const before = await load.measureDuring(() => sleep(Math.max(steadyMs, warmupMs)));
    const during = await load.measureDuring(() => change.make(bench.cluster, bench.cluster.nodes.at(-1)!.id));
    const after = await load.measureDuring(() => sleep(steadyMs));
    await sleep(3 * steadyMs);
    const atRest = await load.measureDuring(() => sleep(steadyMs));
    yield { change: change.title(options.nodes + change.more), before, during, after, atRest };
  }
  await load.stop();
}

interface Span {
  readonly seconds: number;
  /** Successful calls per second. */
  readonly perSecond: number;
  /** Throughput in the slowest second. */
  readonly slowest: number;
  readonly failed: number;
  /** CPU time per call, summed over the client and nodes. Background load has little effect on it. */
  readonly micros: number;
  /** CPU steal time, in cores. Intervals with different steal times are not comparable. */
  readonly stolen: number | null;
}

/** A closed-loop load that records its throughput every second. */
class SampledLoad {
  readonly #loop: ClosedLoop;

  constructor(
    operations: Operations,
    private readonly processes: () => readonly MeasuredProcess[],
  ) {
    this.#loop = new ClosedLoop(operations, CALLERS);
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  async measureDuring(run: () => Promise<unknown>): Promise<Span> {
    const counts: { readonly done: number; readonly ms: number }[] = [];
    let failed = 0;
    let atMs = performance.now();
    const count = (): void => {
      const { latency, errors } = this.#loop.takeTally();
      const nowMs = performance.now();
      counts.push({ done: latency.count, ms: nowMs - atMs });
      for (const times of errors.values()) failed += times;
      atMs = nowMs;
    };
    this.#loop.takeTally();
    const [usedBefore, stolenBefore] = [this.#used(), stolenMicros()];
    const timer = setInterval(count, 1_000);
    await run().finally(() => clearInterval(timer));
    // On a busy machine, extend the interval until at least one call has finished.
    while (!this.#loop.hasCounted && counts.every(({ done }) => done === 0)) await sleep(POLL_MS);
    // Exclude the final partial second, which is too short to be representative.
    const slowest = Math.min(...counts.map(({ done, ms }) => (done * 1_000) / ms));
    count();
    const ms = counts.reduce((sum, one) => sum + one.ms, 0);
    const done = counts.reduce((sum, one) => sum + one.done, 0);
    const perSecond = (done * 1_000) / ms;
    // Sum the CPU time used during the interval. Processes that started in it count from zero; those that exited are
    // omitted.
    const micros = [...this.#used()].reduce((sum, [pid, used]) => sum + used - (usedBefore.get(pid) ?? 0), 0) / done;
    const stolen = stolenBefore === null ? null : (stolenMicros()! - stolenBefore) / (ms * 1_000);
    return { seconds: ms / 1_000, perSecond, slowest: Math.min(slowest, perSecond), failed, micros, stolen };
  }

  #used(): Map<number, number> {
    return new Map(this.processes().map(({ pid }) => [pid, cpuMicrosOf(pid) ?? NaN]));
  }
}

const COLUMNS: readonly Column[] = [
  ['', false],
  ...[
    'duration s',
    'ops/s before',
    'during',
    'after',
    'steady state',
    'slowest second',
    'failed',
    'CPU µs/call',
    'stolen',
  ].map((title) => [title, true] as const),
];

export function rebalancingLines(rows: readonly RebalancingRow[]): string[] {
  const cells = rows.map(({ change, before, during, after, atRest }) => [
    change,
    during.seconds.toFixed(1),
    thousands(before.perSecond),
    ...[during.perSecond, after.perSecond, atRest.perSecond, during.slowest].map((one) =>
      share(one / before.perSecond),
    ),
    String(during.failed + after.failed),
    [before, during, after, atRest].map(({ micros }) => thousands(micros)).join(', '),
    [before, during].map(({ stolen }) => share(stolen)).join(', '),
  ]);
  return [
    `${CALLERS} calls in flight, half gets and half puts at QUORUM. Ratios are relative to the throughput before the change. CPU µs/call: before, during, after, steady state. Stolen: CPU steal time in cores, before and during.`,
    '',
    ...alignedTable(COLUMNS, cells),
  ];
}
