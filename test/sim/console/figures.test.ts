/** Compares the console's figures with the simulator's own record of every call, after each second and exactly. */
import { isDeepStrictEqual } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import type { Console } from '../../../src/console/console.js';
import type { LevelTable, RowFigures } from '../../../src/console/level-table-types.js';
import { LEVELS, perLevel, type Level } from '../../../src/core/level.js';
import type { Policy } from '../../../src/core/policy.js';
import { keyOfScenario } from '../scenarios/scenario-plan.js';
import { ObservedCluster, type Action } from './observed-cluster.js';
import { roundTo } from './true-cells.js';
import { demoMetrics, demoRow } from './true-demo.js';
import { TrueTraffic } from './true-traffic.js';

const THREE = ['n1', 'n2', 'n3'];
/** Clients send a write to the first replica of its key. */
const KEY_OF_N1 = keyOfScenario(THREE, 3);
const SPLIT = [['n2', 'n3'], ['n1']];

/** Returns plain data without undefined fields and without the rounding errors of floating-point sums. */
function normalized(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value, (_, one: unknown) => (typeof one === 'number' ? roundTo(9, one) : one)));
}

/** Returns the fields of `shown` that `expected` has, including those that must be undefined. */
function fieldsLike(expected: object, shown: object): object {
  return Object.fromEntries(Object.keys(expected).map((name) => [name, Reflect.get(shown, name)]));
}

function levelsLike(expected: Readonly<Record<Level, object>>, shown: Readonly<Record<Level, object>>): object {
  return perLevel((level) => fieldsLike(expected[level], shown[level]));
}

/** Leaves out the explanations that have no figure. */
function cellsOf({ sides }: LevelTable): object {
  const figuresOf = (row: RowFigures): RowFigures =>
    row.linearizable.remark.includes('%') ? row : { ...row, linearizable: { ...row.linearizable, remark: '' } };
  return sides.map(({ nodes, levels, transactions }) => ({
    nodes,
    levels: levels.map(figuresOf),
    transactions: transactions.map(figuresOf),
  }));
}

class Comparison {
  readonly truth: TrueTraffic;

  constructor(
    readonly t: ExecutionContext,
    readonly cluster: ObservedCluster,
    readonly console: Console,
  ) {
    this.truth = new TrueTraffic(cluster);
  }

  /** Plays a workload, and checks every figure after each second. */
  async play(seconds: number, actionsOf: (second: number) => readonly Action[]): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      await this.cluster.play(actionsOf(second));
      this.truth.closeSecond();
      this.#checkTraffic();
    }
  }

  /** Changes the sides, and waits without traffic until the console shows them. */
  async partition(sides: string[][]): Promise<void> {
    this.cluster.partition(...sides);
    const shown = (): unknown => this.console.view().traffic.figures.sides.map(({ nodes }) => nodes);
    for (let second = 0; second < 10 && !isDeepStrictEqual(shown(), sides); second += 1) {
      await this.cluster.play([]);
      this.truth.closeSecond();
    }
    this.same('sides', shown(), sides);
    this.truth.restart();
  }

  same(name: string, shown: unknown, expected: unknown): void {
    this.t.deepEqual(normalized(shown), normalized(expected), `${name} in second ${this.cluster.second}`);
  }

  row(level: Level, side = 0): RowFigures {
    return this.console.view().traffic.figures.sides[side]!.levels[LEVELS.indexOf(level)]!;
  }

  #checkTraffic(): void {
    const { truth } = this;
    const { traffic, wouldHave } = this.console.view();
    this.same('totals', levelsLike(truth.totals(), traffic.levels), truth.totals());
    this.same('estimates', levelsLike(truth.wouldHave(), wouldHave), truth.wouldHave());
    this.same('table', cellsOf(traffic.figures), truth.table());
    this.same('period', traffic.figures.scope, truth.scope());
    const [drawn, { levels, partition }] = [this.console.trafficHistory().at(-1)!, truth.chartPoint()];
    this.same('charts', levelsLike(levels, drawn.levels), levels);
    this.t.is(drawn.partition === undefined, partition === undefined);
    for (const side of partition === undefined ? [] : (['largest', 'others'] as const))
      this.same(`chart of ${side}`, levelsLike(partition![side], drawn.partition![side]), partition![side]);
  }
}

function scenario(title: string, nodes: string[], policy: Policy, body: (run: Comparison) => Promise<void>): void {
  test.serial(title, (t) => {
    const cluster = new ObservedCluster(nodes, policy);
    return cluster.run((console) => body(new Comparison(t, cluster, console)));
  });
}

function times(count: number, actionOf: (index: number) => Action): Action[] {
  return Array.from({ length: count }, (_, index) => actionOf(index));
}

function isStrictShare(value: number | undefined): boolean {
  return value !== undefined && value > 0 && value < 1;
}

/** Writes at n2, and reads before the acknowledgement, before the write has spread, and after that. */
function racingReads(second: number, level: Level, readers: readonly string[]): Action[] {
  return [
    [10, 'n2', 'put', level, level],
    ...readers.flatMap((node) => times(1 + (second % 3), (i) => [[11.3, 9.1, 300][i]!, node, 'get', level, level])),
  ];
}

scenario(
  'every kind of call is counted once, with its latency at the node',
  [...THREE, 'n4', 'n5'],
  'PC/EC',
  async (run) => {
    const { nodes } = run.cluster;
    await run.play(33, (second) => {
      run.cluster.stretchLinks(1 + (second % 4) / 9);
      const node = (offset: number): string => nodes[(second + offset) % nodes.length]!;
      return [
        ...racingReads(second, 'ONE', [node(0)]),
        [20, 'n1', 'put', 'shared', 'QUORUM'],
        [23.7, node(1), 'get', 'shared', 'QUORUM'],
        [400, node(2), 'get', 'shared', 'ALL'],
        [30, node(3), 'put', `all/${second % 3}`, 'ALL'],
        [40, node(4), 'create', `once/${second % 5}`, 'QUORUM'],
        ...times(second % 3, (i) => [50 + i, node(i), 'increment', `counter/${i}`, 'QUORUM']),
        ...times(second % 2, () => [500, node(1), 'scan', 'all/', 'QUORUM']),
      ];
    });
    run.t.true(isStrictShare(run.row('ONE').stale.value));
    run.t.true(
      run.cluster.ledger.attempts.some(({ kind, node, receipt }) => kind === 'read' && receipt?.coordinator !== node),
    );
  },
);

scenario('commits and snapshots have their own rows, and are never sampled', THREE, 'PC/EC', async (run) => {
  run.cluster.stretchLinks(0.3);
  await run.play(12, (second) => [
    ...times(1 + (second % 2), (i) => [10 + 100 * i, THREE[(second + i) % 3]!, 'commit', `order/${i}`, 'QUORUM']),
    [300, THREE[second % 3]!, 'snapshot', 'order/0', 'QUORUM'],
    [400, 'n1', 'get', 'other', 'QUORUM'],
  ]);
  run.t.is(run.console.view().traffic.figures.sides[0]!.transactions.length, 2);
});

for (const level of ['ONE', 'QUORUM'] as const)
  scenario(`an application at ${level} gets exact estimates for the other levels`, THREE, 'PC/EC', async (run) => {
    // The model covers writes that take one round, so the key needs an owner.
    await run.play(1, () => [[10, 'n1', 'increment', KEY_OF_N1, 'QUORUM']]);
    await run.play(33, (second) => [
      [10, 'n1', 'put', KEY_OF_N1, level],
      ...THREE.flatMap((node) =>
        times(1 + (second % 4), (i) => [[11.3, 28.9, 31.1, 300][i]!, node, 'get', KEY_OF_N1, level]),
      ),
    ]);
    run.t.like(run.row('ALL'), { readLatency: { isEstimate: true }, writeLatency: { isEstimate: true } });
    const { wouldHave } = run.console.view();
    run.t.is(isStrictShare(wouldHave.ONE.staleShare), level === 'ONE');
    // With fixed delays, the model predicts every read correctly.
    for (const { predictedStaleShare, calibrationError, staleShare } of Object.values(wouldHave))
      run.same('prediction', [predictedStaleShare, calibrationError], [staleShare, 0]);
  });

scenario('a node that samples only some of its reads counts for all that it served', THREE, 'PC/EC', async (run) => {
  await run.play(8, () => [
    [10, 'n1', 'put', 'key', 'ONE'],
    ...times(4, (i) => [11 + i, 'n1', 'get', 'key', 'ONE']),
    ...times(36, (i) => [11 + i / 5, 'n3', 'get', 'key', 'ONE']),
  ]);
  run.same('stale share', run.row('ONE').stale.value, 36 / 40);
  const { asked } = run.console.view().wouldHave.ONE;
  run.t.true(asked > 8 * 4 && asked <= 8 * (4 + 10));
});

for (const policy of ['PC/EC', 'PA/EC'] as const)
  scenario(`under ${policy}, each side of a partition has its own figures`, THREE, policy, async (run) => {
    const load = (second: number): Action[] => [
      ...racingReads(second, 'ONE', ['n1', 'n3']),
      [20, 'n2', 'put', 'majority', 'QUORUM'],
      [200, 'n3', 'get', 'majority', 'QUORUM'],
      [30, 'n1', 'put', 'minority', 'QUORUM'],
      ...times(second % 2, () => [200, 'n1', 'get', 'minority', 'QUORUM']),
      [40, 'n3', 'put', 'everywhere', 'ALL'],
      [50, 'failover', 'put', KEY_OF_N1, 'QUORUM'],
    ];
    await run.play(4, load);
    await run.partition(SPLIT);
    await run.play(12, load);
    const { calls, attempts } = run.cluster.ledger;
    if (policy === 'PA/EC') {
      run.t.regex(run.row('QUORUM').linearizable.remark, /may diverge/);
      run.t.is(run.row('ONE', 1).stale.text, 'unknown');
    } else run.t.true(attempts.length > calls.length && calls.some(({ failedOverFrom }) => failedOverFrom === 'n1'));
    run.t.regex(run.row('ONE').stale.text, /^above/);
  });

scenario('the demo load is measured exactly at its clients', THREE, 'PC/EC', async (run) => {
  const { cluster, console } = run;
  await cluster.startDemoLoad(console, { running: true, ratePerSecond: 54, readShare: 0.6, level: 'EACH' });
  const play = async (seconds: number, before: number): Promise<void> => {
    for (let second = before + 1; second <= before + seconds; second += 1) {
      await cluster.play([]);
      const { levels, figures } = console.view();
      const expected = (length: number) => perLevel((level) => demoMetrics(cluster, level, length));
      run.same('charts', levelsLike(expected(1), console.history().at(-1)!.levels), expected(1));
      const length = Math.min(10, second);
      if (cluster.sides.length === 1) run.same('totals', levelsLike(expected(length), levels), expected(length));
      const rowsOf = (nodes: readonly string[]) =>
        LEVELS.map((level) => ({ level, ...demoRow(demoMetrics(cluster, level, length, nodes)) }));
      run.same(
        'table',
        cellsOf(figures),
        cluster.sides.map((nodes) => ({ nodes, levels: rowsOf(nodes), transactions: [] })),
      );
    }
  };
  cluster.stretchLinks(4);
  await play(12, 0);
  run.t.true(console.view().levels.ONE.stale > 0);
  await run.partition(SPLIT);
  await play(3, 1);
  run.t.like(console.view().figures.sides[1]!.levels[1], { success: { value: 0 } });
});
