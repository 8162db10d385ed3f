/** What others lose while keys move: the same closed loop before, during and after a node comes, and one gets a new disk. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchOptions } from '../arguments.js';
import { BenchCluster } from '../bench-cluster.js';
import { ClosedLoop, type Operations } from '../load/closed-loop.js';
import { KeyPicks } from '../load/key-picks.js';
import { clientOperations } from '../load/operations.js';
import { workloadNamed } from '../load/workloads.js';
import type { MeasuredProcess } from '../measure.js';
import { VALUE_BYTES_USUAL } from '../plan.js';
import { cpuMicrosOf } from '../process-cpu.js';
import { alignedTable, type Column } from '../text/aligned-table.js';
import { share, thousands } from '../text/figures.js';

const CALLERS = 64;

interface MovingRow {
  readonly change: 'add' | 'replace';
  readonly before: Span;
  readonly during: Span;
  /** Right after it: the new node does not own the keys yet whose writes come to it. */
  readonly after: Span;
  /** Later, when all is done: more nodes on the same cores do less. */
  readonly atRest: Span;
}

type Options = Pick<BenchOptions, 'seconds' | 'warmup' | 'keys' | 'seed' | 'nodes' | 'replicas' | 'policy'>;

/** Each on a cluster of its own: what one change leaves behind would make the next one look cheap. */
export async function measureMoving(options: Options): Promise<readonly MovingRow[]> {
  return [await measureChange('add', options), await measureChange('replace', options)];
}

async function measureChange(change: MovingRow['change'], options: Options): Promise<MovingRow> {
  await using bench = await BenchCluster.start(options);
  const { space, values } = await bench.load(VALUE_BYTES_USUAL, options.keys, options.seed);
  const material = { keys: new KeyPicks(space, 'uniform', options.seed), values, seed: options.seed };
  const operations = clientOperations(bench.client, { ...workloadNamed('ycsb-a'), level: 'QUORUM' }, material);
  const load = new Seconds(operations, () => bench.processes);
  await sleep(options.warmup * 1_000);
  const steadyMs = options.seconds * 1_000;
  const before = await load.whileIt(() => sleep(steadyMs));
  const during = await load.whileIt(() =>
    change === 'add' ? bench.cluster.add() : bench.cluster.replace(bench.cluster.nodes.at(-1)!.id),
  );
  const after = await load.whileIt(() => sleep(steadyMs));
  await sleep(5 * steadyMs);
  const atRest = await load.whileIt(() => sleep(steadyMs));
  await load.stop();
  return { change, before, during, after, atRest };
}

interface Span {
  readonly seconds: number;
  /** Calls. */
  readonly perSecond: number;
  /** In the second with the fewest of them. */
  readonly slowest: number;
  readonly failed: number;
  /** Processor time that all processes took for each call, the client's among them: other work on the machine hardly counts. */
  readonly micros: number;
}

/** A closed loop whose answers are counted second by second. */
class Seconds {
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

  async whileIt(run: () => Promise<unknown>): Promise<Span> {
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
    const usedBefore = this.#used();
    const timer = setInterval(count, 1_000);
    await run().finally(() => clearInterval(timer));
    // The last part of a second says little by itself.
    const slowest = Math.min(...counts.map(({ done, ms }) => (done * 1_000) / ms));
    count();
    const ms = counts.reduce((sum, one) => sum + one.ms, 0);
    const done = counts.reduce((sum, one) => sum + one.done, 0);
    const perSecond = (done * 1_000) / ms;
    // A process that began meanwhile had used nothing before.
    const micros = [...this.#used()].reduce((sum, [pid, used]) => sum + used - (usedBefore.get(pid) ?? 0), 0) / done;
    return { seconds: ms / 1_000, perSecond, slowest: Math.min(slowest, perSecond), failed, micros };
  }

  #used(): Map<number, number> {
    return new Map(this.processes().map(({ pid }) => [pid, cpuMicrosOf(pid) ?? NaN]));
  }
}

const COLUMNS: readonly Column[] = [
  ['', false],
  ...['took s', 'ops/s before', 'during', 'after', 'at rest', 'slowest second', 'failed', 'µs a call'].map(
    (title) => [title, true] as const,
  ),
];

export function movingLines(rows: readonly MovingRow[]): string[] {
  const cells = rows.map(({ change, before, during, after, atRest }) => [
    change === 'add' ? 'a node is added' : 'a node gets a new disk',
    during.seconds.toFixed(1),
    thousands(before.perSecond),
    ...[during.perSecond, after.perSecond, atRest.perSecond, during.slowest].map((one) =>
      share(one / before.perSecond),
    ),
    String(during.failed),
    [before, during, after, atRest].map(({ micros }) => thousands(micros)).join(', '),
  ]);
  return [
    `${CALLERS} calls under way, half gets and half puts at QUORUM; shares are of the throughput before. Processor time a call: before, during, after, at rest.`,
    '',
    ...alignedTable(COLUMNS, cells),
  ];
}
