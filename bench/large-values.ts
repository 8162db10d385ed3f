/** Measures 1 MiB puts at increasing concurrency. Throughput should not drop as callers are added. */
import { setTimeout as sleep } from 'node:timers/promises';
import { FulcrumError } from '../src/index.js';
import type { BenchOptions } from './arguments.js';
import { BenchCluster } from './bench-cluster.js';
import { measure, type Measurement } from './measure.js';
import { Values } from './load/operations.js';
import { Progress } from './text/progress.js';
import { share } from './text/number-format.js';

export interface LargeValuesRow {
  readonly callers: number;
  readonly putsPerSecond: number;
  /** Throughput as a fraction of the best throughput at any concurrency. */
  readonly ofBest: number;
  /** The median of the p50 latencies of the repeated measurements. */
  readonly p50Ms: number;
  /** The highest p99 latency among the repeated measurements. */
  readonly p99Ms: number;
  /** Failures by code. OVERLOADED means that the client rejected the call without sending it. */
  readonly errors: Readonly<Record<string, number>>;
}

interface LargeValues {
  readonly valueBytes: number;
  readonly rounds: number;
  readonly seconds: number;
  readonly rows: readonly LargeValuesRow[];
}

type Options = Pick<BenchOptions, 'seconds' | 'seed' | 'nodes' | 'replicas' | 'policy'>;

interface LargeValuesPlan {
  readonly callers: readonly number[];
  /**
   * How many times each concurrency level is measured. The levels run in reverse order every other round, so that
   * background load and deferred disk work affect them equally.
   */
  readonly rounds: number;
}

const DEFAULT_PLAN: LargeValuesPlan = { callers: [1, 4, 16, 64], rounds: 4 };
const MIB = 1024 * 1024;
/** 1 MiB minus the value encoding overhead. */
const VALUE_BYTES = MIB - 16;
const KEYS = 64;

export async function measureLargeValues(options: Options, { callers, rounds } = DEFAULT_PLAN): Promise<LargeValues> {
  await using target = await BenchCluster.start(options);
  const values = new Values(VALUE_BYTES, options.seed);
  const progress = new Progress(callers.length * rounds);
  let next = 0;
  const put = async (): Promise<unknown> => {
    try {
      return await target.client.put(`large-${(next += 1) % KEYS}`, values.next(), { level: 'QUORUM' });
    } catch (error) {
      // Honour `retryAfterMs`, as a well-behaved caller would.
      if (error instanceof FulcrumError) await sleep(error.retryAfterMs ?? 0);
      throw error;
    }
  };
  const measures = callers.map((): Measurement[] => []);
  for (let round = 0; round < rounds; round += 1) {
    const turnOrder = [...callers.entries()];
    for (const [index, concurrency] of round % 2 === 0 ? turnOrder : turnOrder.reverse()) {
      const title = `${concurrency} callers`;
      progress.begins(title);
      const measureMs = options.seconds * 1_000;
      const plan = { concurrency, measureMs, warmupMs: measureMs / 4, processes: [] };
      const measured = await measure({ start: put, isRight: () => true }, plan);
      target.checkNodes();
      measures[index]!.push(measured);
      progress.ended(title, measured);
    }
  }
  progress.stop();
  return { valueBytes: VALUE_BYTES, rounds, seconds: options.seconds, rows: rowsOf(callers, measures) };
}

function rowsOf(callers: readonly number[], measures: readonly (readonly Measurement[])[]): LargeValuesRow[] {
  const perSecond = measures.map((rounds) => sum(rounds, 'operations') / sum(rounds, 'seconds'));
  const best = Math.max(...perSecond);
  return measures.map((rounds, index) => ({
    callers: callers[index]!,
    putsPerSecond: perSecond[index]!,
    ofBest: best > 0 ? perSecond[index]! / best : 0,
    p50Ms: rounds.map(({ latencyMs }) => latencyMs.p50).sort((a, b) => a - b)[Math.floor(rounds.length / 2)]!,
    p99Ms: Math.max(...rounds.map(({ latencyMs }) => latencyMs.p99)),
    errors: errorsOf(rounds),
  }));
}

function sum(rounds: readonly Measurement[], of: 'operations' | 'seconds'): number {
  return rounds.reduce((total, measured) => total + measured[of], 0);
}

function errorsOf(rounds: readonly Measurement[]): Record<string, number> {
  const errors: Record<string, number> = {};
  for (const round of rounds) {
    for (const [code, count] of Object.entries(round.errors)) errors[code] = (errors[code] ?? 0) + count;
  }
  return errors;
}

export function largeValuesLines({ valueBytes, rounds, seconds, rows }: LargeValues): string[] {
  return [
    `Puts of ${valueBytes} bytes at QUORUM, ${rounds} rounds of ${seconds} s each:`,
    ...rows.map(({ callers, putsPerSecond, ofBest, p50Ms, p99Ms, errors }) => {
      const failed = Object.entries(errors).map(([code, count]) => `, ${count} ${code}`);
      return (
        `${String(callers).padStart(4)} callers: ${putsPerSecond.toFixed(1)} a second (${share(ofBest)} of the best), ` +
        `p50 ${Math.round(p50Ms)} ms, p99 ${Math.round(p99Ms)} ms${failed.join('')}`
      );
    }),
  ];
}
