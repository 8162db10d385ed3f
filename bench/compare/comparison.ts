/** Decides the order in which compared stores are benchmarked, and takes the medians of repeated measurements. */
import { groupBy } from '../../chaos/checkers/operation.js';
import { totalCpuMicros, type Measurement } from '../measure.js';
import { median } from '../median.js';
import type { ComparedName } from '../load/compared-workloads.js';

/** One benchmark case: a store (`side`), a workload (`call`) and a concurrency. */
export interface ComparedCase {
  readonly side: string;
  readonly call: ComparedName;
  readonly concurrency: number;
}

/** The median results of a benchmark case's repeated runs. CPU times are per operation, or null if unavailable. */
export interface ComparedRow extends ComparedCase {
  readonly opsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly clientMicros: number | null;
  readonly serverMicros: number | null;
  readonly errors: Readonly<Record<string, number>>;
}

/**
 * Interleaves the systems' cases and reverses their order every round (A B, then B A), so that drift in machine speed
 * affects all equally. Each list holds one system's cases.
 */
export function interleaved(sides: readonly (readonly ComparedCase[])[], rounds: number): ComparedCase[] {
  const groups = [...groupBy(sides.flat(), ({ call, concurrency }) => `${call} ${concurrency}`).values()];
  return Array.from({ length: rounds }, (_, round) =>
    groups.flatMap((cases) => (round % 2 === 0 ? cases : [...cases].reverse())),
  ).flat();
}

export function rowOf(one: ComparedCase, measures: readonly Measurement[]): ComparedRow {
  const of = (figure: (measured: Measurement) => number): number => median(measures.map(figure));
  const cpu = (costs: (measured: Measurement) => number | null): number | null => {
    const known = measures.map(costs).filter((cost) => cost !== null);
    return known.length === 0 ? null : median(known);
  };
  const errors: Record<string, number> = {};
  for (const measured of measures) {
    for (const [code, count] of Object.entries(measured.errors)) errors[code] = (errors[code] ?? 0) + count;
  }
  return {
    ...one,
    opsPerSecond: of(({ opsPerSecond }) => opsPerSecond),
    p50Ms: of(({ latencyMs }) => latencyMs.p50),
    p99Ms: of(({ latencyMs }) => latencyMs.p99),
    clientMicros: cpu((measured) => totalCpuMicros(measured.cpu.slice(0, 1))),
    serverMicros: cpu((measured) => totalCpuMicros(measured.cpu.slice(1))),
    errors,
  };
}

/** The share of a core at which a single-threaded client counts as saturated. */
const SATURATED_CORES = 0.85;

/** Returns whether the client nearly filled a core, or used more CPU time than all servers together. */
export function isClientBound(
  { clientMicros, serverMicros, opsPerSecond }: ComparedRow,
  isSingleThreaded: boolean,
): boolean {
  if (clientMicros === null || serverMicros === null) return false;
  return clientMicros > serverMicros || (isSingleThreaded && (clientMicros * opsPerSecond) / 1e6 >= SATURATED_CORES);
}
