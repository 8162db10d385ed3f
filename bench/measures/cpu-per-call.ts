/**
 * Compares the CPU time per call of this checkout and another. Both make the same number of calls in short, alternating
 * rounds, so that a change in the machine's speed affects them alike.
 */
import { tmpdir } from 'node:os';
import { currentLoad, machineFacts, type MachineFacts } from '../../chaos/measure/machine.js';
import type { BenchOptions } from '../arguments.js';
import { builtCheckout, THIS_CHECKOUT } from '../compare/checkout.js';
import { DEFAULT_RATE } from '../compare/fixed-rate.js';
import { Side, type MeasureRequest } from '../compare/side.js';
import { COMPARED_WORKLOADS, OPEN_LOOP, PEER_WORKLOADS, type PeerWorkload } from '../load/compared-workloads.js';
import { cpuMicrosOf, mainThreadMicrosOf } from '../process-cpu.js';
import { alignedTable, type Column } from '../text/aligned-table.js';
import { machineLine, micros, share } from '../text/number-format.js';
import { Progress } from '../text/progress.js';

type CpuOptions = Pick<
  BenchOptions,
  'baseline' | 'compared' | 'seconds' | 'rounds' | 'warmup' | 'keys' | 'seed' | 'rate'
>;

const FIGURES = { eventLoops: "nodes' event loops", nodes: 'nodes', client: 'client', elapsed: 'elapsed' } as const;
type Figure = keyof typeof FIGURES;
const FIGURE_NAMES = Object.keys(FIGURES) as Figure[];

/**
 * If a collection happens to meet the first calls of a workload in flight, V8 allocates the objects of later calls in
 * the old generation. That doubles the client's CPU time per get for the rest of the run, with any checkout.
 */
const CLIENT_V8_FLAGS = ['--no-allocation-site-pretenuring'];

/** Times in microseconds. */
type Usage = Readonly<Record<Figure, number>>;

interface CpuCase {
  readonly workload: PeerWorkload;
  /** Null for the open loop. */
  readonly callers: number | null;
}

interface CpuRow extends CpuCase {
  readonly calls: number;
  readonly perCall: Usage;
  readonly baselinePerCall: Usage;
}

interface CpuComparison {
  readonly machine: MachineFacts;
  readonly rows: readonly CpuRow[];
}

/** Without a baseline, the checkout is compared with itself, which shows the noise. Throws if a call fails. */
export async function measureCpuPerCall(options: CpuOptions): Promise<CpuComparison> {
  if (process.platform !== 'linux') throw new Error('--cpu needs Linux, because it reads thread times from /proc');
  const baseline = builtCheckout(options.baseline ?? THIS_CHECKOUT);
  const machine = machineFacts(tmpdir(), currentLoad());
  const { workloads = PEER_WORKLOADS, concurrency } = options.compared ?? {};
  const cases = workloads.flatMap((workload): CpuCase[] =>
    workload === OPEN_LOOP
      ? [{ workload, callers: null }]
      : (concurrency ?? [COMPARED_WORKLOADS[workload].concurrency]).map((callers) => ({ workload, callers })),
  );
  const { keys, seed } = options;
  process.stderr.write('starting two clusters and writing their keys\n');
  await using own = await Side.start({ checkout: THIS_CHECKOUT, keys, seed, v8Flags: CLIENT_V8_FLAGS });
  await using other = await Side.start({ checkout: baseline, keys, seed, v8Flags: CLIENT_V8_FLAGS });
  const progress = new Progress(cases.length);
  const rows: CpuRow[] = [];
  try {
    for (const one of cases) {
      progress.begins(one.workload);
      rows.push(await measureCase([new MeteredSide(own), new MeteredSide(other)], one, options));
      progress.ended(one.workload, { opsPerSecond: 1e6 / rows.at(-1)!.perCall.elapsed });
    }
  } finally {
    progress.stop();
  }
  return { machine, rows };
}

async function measureCase(sides: [MeteredSide, MeteredSide], one: CpuCase, options: CpuOptions): Promise<CpuRow> {
  const { seconds, rounds, warmup, rate = DEFAULT_RATE } = options;
  const { workload: call, callers } = one;
  let count = callers ?? Math.ceil(rate * seconds);
  const runRound = async (order: readonly MeteredSide[]): Promise<void> => {
    for (const side of order)
      await side.run(call === OPEN_LOOP ? { rate, count } : { call, concurrency: callers!, count });
  };
  // The warm-up also finds the number of calls that takes about `seconds`.
  for (let spentSeconds = 0; spentSeconds < warmup;) {
    const startedMs = performance.now();
    await runRound(sides);
    const tookSeconds = (performance.now() - startedMs) / 1_000 / sides.length;
    spentSeconds += tookSeconds;
    if (callers !== null) count = Math.max(callers, Math.round(count * Math.sqrt(seconds / tookSeconds)));
  }
  const before = sides.map((side) => side.usage());
  for (let round = 0; round < rounds; round += 1) await runRound(round % 2 === 0 ? sides : sides.toReversed());
  const calls = count * rounds;
  const [perCall, baselinePerCall] = sides.map((side, at) => usagePerCall(before[at]!, side.usage(), calls));
  return { ...one, calls, perCall: perCall!, baselinePerCall: baselinePerCall! };
}

/** A cluster's CPU time includes the checkpoints and compactions that run during the other cluster's rounds. */
class MeteredSide {
  #elapsedMicros = 0;

  constructor(private readonly side: Side) {}

  async run(request: MeasureRequest): Promise<void> {
    const { seconds, errors } = await this.side.measure(request);
    if (Object.keys(errors).length > 0) throw new Error(`calls failed: ${JSON.stringify(errors)}`);
    this.#elapsedMicros += seconds * 1e6;
  }

  usage(): Usage {
    const [client, ...nodes] = this.side.processes.map(({ pid }) => pid);
    return {
      eventLoops: sum(nodes.map(mainThreadMicrosOf)),
      nodes: sum(nodes.map(cpuMicrosOf)),
      client: sum([cpuMicrosOf(client!)]),
      elapsed: this.#elapsedMicros,
    };
  }
}

function sum(times: readonly (number | null)[]): number {
  if (times.includes(null)) throw new Error('a measured process has exited');
  return times.reduce<number>((total, time) => total + time!, 0);
}

function usagePerCall(before: Usage, after: Usage, calls: number): Usage {
  return Object.fromEntries(FIGURE_NAMES.map((name) => [name, (after[name] - before[name]) / calls])) as Usage;
}

export function cpuPerCallLines({ machine, rows }: CpuComparison): string[] {
  const columns: Column[] = [
    ['µs per call (this / baseline)', false],
    ...['callers', ...Object.values(FIGURES)].map((title) => [title, true] as const),
  ];
  const cells = rows.map(({ workload, callers, perCall: own, baselinePerCall: other }) => [
    workload,
    String(callers ?? '-'),
    ...FIGURE_NAMES.map(
      (name) => `${micros(own[name])} (${share(other[name] === 0 ? null : own[name] / other[name])})`,
    ),
  ]);
  return [machineLine(machine), '', ...alignedTable(columns, cells)];
}
