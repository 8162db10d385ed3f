/**
 * Compares several systems ("sides"). Each runs in its own process, is warmed up, and is measured in interleaved
 * rounds.
 */
import { tmpdir } from 'node:os';
import {
  currentLoad,
  machineFacts,
  machineWarnings,
  backgroundLoadWarning,
  type MachineFacts,
} from '../../chaos/measure/machine.js';
import type { BenchOptions } from '../arguments.js';
import { COMPARISON_KEYS_MAX } from '../modes.js';
import type { Measurement } from '../measure.js';
import { BackgroundLoad } from '../profile/background-load.js';
import { Progress } from '../text/progress.js';
import { checkComparisonTargets, type ComparisonTarget, type TargetResult } from './comparison-targets.js';
import { interleaved, rowOf, type ComparedCase, type ComparedRow } from './comparison.js';
import { Side, type SideOptions } from './side.js';

/** A compared system that was skipped or failed before completing every round. */
export interface AbsentSide {
  readonly side: string;
  readonly reason: string;
}

export interface Comparison {
  readonly machine: MachineFacts;
  readonly options: {
    readonly seconds: number;
    readonly rounds: number;
    readonly warmup: number;
    readonly keys: number;
    readonly seed: number;
  };
  readonly rows: readonly ComparedRow[];
  readonly failures: readonly AbsentSide[];
  readonly marks: readonly TargetResult[];
  readonly warnings: readonly string[];
}

export interface PlannedSide extends Pick<SideOptions, 'peer' | 'checkout'> {
  readonly name: string;
  readonly cases: readonly Omit<ComparedCase, 'side'>[];
}

export type CompareOptions = Pick<BenchOptions, 'seconds' | 'rounds' | 'warmup' | 'keys' | 'seed'>;

/**
 * Warm-up time before each measurement, as a fraction of the measurement's duration. It is short because the code is
 * already JIT-compiled and only the CPU caches are cold.
 */
const REWARM_FRACTION = 0.25;

export async function compare(
  planned: readonly PlannedSide[],
  marks: readonly ComparisonTarget[],
  { seconds, rounds, warmup, seed, ...rest }: CompareOptions,
  keysMax = COMPARISON_KEYS_MAX,
): Promise<Comparison> {
  const machine = machineFacts(tmpdir(), currentLoad());
  const keys = Math.min(keysMax, rest.keys);
  const run = new ComparisonRun();
  try {
    for (const side of planned) {
      process.stderr.write(`starting ${side.name} and writing its keys\n`);
      await run.open(side.name, { keys, seed, ...side });
    }
    const cases = planned.map((side) => side.cases.map((one) => ({ ...one, side: side.name })));
    const turns = interleaved(cases, rounds);
    const progress = new Progress(cases.flat().length + turns.length);
    for (const { name, cases: own } of planned) {
      const measureMs = (warmup * 1_000) / own.length;
      for (const one of own) await run.measure({ ...one, side: name }, { warmupMs: 0, measureMs }, progress);
    }
    const others = new BackgroundLoad(run.processes);
    const measures = new Map<ComparedCase, Measurement[]>(cases.flat().map((one) => [one, []]));
    const times = { warmupMs: seconds * 1_000 * REWARM_FRACTION, measureMs: seconds * 1_000 };
    for (const one of turns) measures.get(one)!.push(...(await run.measure(one, times, progress)));
    progress.stop();
    const rows = [...measures].filter(([, all]) => all.length > 0).map(([one, all]) => rowOf(one, all));
    const busy = turns.length === 0 ? undefined : backgroundLoadWarning(others.cores(), machine.cores);
    return {
      machine,
      options: { seconds, rounds, warmup, keys, seed },
      rows,
      failures: run.failures,
      marks: checkComparisonTargets(marks, rows),
      warnings: [...machineWarnings(machine), ...(busy === undefined ? [] : [busy])],
    };
  } finally {
    await run.close();
  }
}

/** Tracks the stores being benchmarked. If one fails, its error is recorded and the others continue. */
class ComparisonRun {
  readonly failures: AbsentSide[] = [];
  readonly #sides = new Map<string, Side>();

  get processes(): Side['processes'] {
    return [...this.#sides.values()].flatMap(({ processes }) => processes);
  }

  async open(name: string, options: SideOptions): Promise<void> {
    await this.#orFail(name, async () => this.#sides.set(name, await Side.start(options)));
  }

  /** Benchmarks one call on one store. Returns a one-element array, or an empty array if that store has failed. */
  async measure(
    { side, call, concurrency }: ComparedCase,
    times: { readonly warmupMs: number; readonly measureMs: number },
    progress: Progress,
  ): Promise<Measurement[]> {
    const title = `${side} ${call}, ${concurrency} in flight`;
    const found = this.#sides.get(side);
    if (found === undefined) return [];
    progress.begins(title);
    const measured = await this.#orFail(side, () => found.measure({ call, concurrency, ...times }));
    if (measured === undefined) return [];
    progress.ended(title, measured);
    return [measured];
  }

  async close(): Promise<void> {
    await Promise.all([...this.#sides.values()].map((side) => side[Symbol.asyncDispose]()));
  }

  async #orFail<T>(side: string, action: () => Promise<T>): Promise<T | undefined> {
    try {
      return await action();
    } catch (error) {
      this.failures.push({ side, reason: error instanceof Error ? error.message : String(error) });
      await this.#sides.get(side)?.[Symbol.asyncDispose]();
      this.#sides.delete(side);
      return undefined;
    }
  }
}
