/** Runs one measurement, and reports throughput, latency and CPU time. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ClosedLoop, emptyTally, type Operations, type Tally } from '../chaos/measure/closed-loop.js';
import { runOpenLoop, type OpenLoopStep } from '../chaos/measure/open-loop.js';
import { cpuMicrosOf } from './process-cpu.js';

/** A process whose CPU time is measured. */
export interface MeasuredProcess {
  /** The process's label in reports, such as `client` or a node id. */
  readonly name: string;
  readonly pid: number;
}

export interface MeasurePlan {
  readonly concurrency: number;
  readonly warmupMs: number;
  readonly measureMs: number;
  readonly processes: readonly MeasuredProcess[];
  /** Hooks called at the start and end of the measured interval. */
  readonly window?: { begin(): Promise<void>; end(): Promise<void> } | undefined;
}

interface ProcessCost {
  readonly name: string;
  /** Mean CPU time per operation, or null if unavailable. */
  readonly cpuMicrosPerOperation: number | null;
}

export interface Measurement {
  /** Operations that succeeded. */
  readonly operations: number;
  readonly seconds: number;
  readonly opsPerSecond: number;
  readonly latencyMs: { readonly p50: number; readonly p99: number; readonly p999: number; readonly max: number };
  readonly cpu: readonly ProcessCost[];
  /** Failures by code, including those during warm-up. */
  readonly errors: Readonly<Record<string, number>>;
}

/** Returns the total CPU time per operation, or null if it is unavailable for any process. */
export function totalCpuMicros(costs: readonly ProcessCost[]): number | null {
  const known = costs.map(({ cpuMicrosPerOperation }) => cpuMicrosPerOperation);
  return known.includes(null) ? null : (known as number[]).reduce((sum, cost) => sum + cost, 0);
}

/** Measures a closed loop after a warm-up. */
export async function measure(operations: Operations, plan: MeasurePlan): Promise<Measurement> {
  const loop = new ClosedLoop(operations, plan.concurrency);
  await sleep(plan.warmupMs);
  await plan.window?.begin();
  const warmup = loop.takeTally();
  const before = reading(plan.processes);
  // On a busy machine, extend the interval until at least one operation has finished.
  do await sleep(plan.measureMs);
  while (!loop.hasCounted);
  const after = reading(plan.processes);
  const tally = loop.takeTally();
  await plan.window?.end();
  await loop.stop();
  return summary([tally, warmup, loop.takeTally()], before, after, plan.processes);
}

/** Measures a closed loop of exactly `count` operations. */
export async function measureCount(
  operations: Operations,
  { concurrency, count }: { readonly concurrency: number; readonly count: number },
  processes: readonly MeasuredProcess[],
): Promise<Measurement> {
  const before = reading(processes);
  const loop = new ClosedLoop(operations, concurrency, count);
  await loop.drained;
  return summary([loop.takeTally()], before, reading(processes), processes);
}

export async function measureOpenLoop(
  operations: Operations,
  plan: OpenLoopStep,
  processes: readonly MeasuredProcess[],
): Promise<Measurement> {
  const before = reading(processes);
  const { latency, errors } = emptyTally();
  await runOpenLoop(operations, [plan], {
    ended: (dueMs, endMs, errorCode) => {
      if (errorCode === undefined) latency.record(endMs - dueMs);
      else errors.set(errorCode, (errors.get(errorCode) ?? 0) + 1);
    },
  });
  return summary([{ latency, errors }], before, reading(processes), processes);
}

interface Reading {
  readonly atMs: number;
  readonly cpuMicros: readonly (number | null)[];
}

export function reading(processes: readonly MeasuredProcess[]): Reading {
  return { atMs: performance.now(), cpuMicros: processes.map(({ pid }) => cpuMicrosOf(pid)) };
}

export function cpuCosts(
  processes: readonly MeasuredProcess[],
  before: Reading,
  after: Reading,
  operations: number,
): ProcessCost[] {
  return processes.map(({ name }, index) => {
    const [from, to] = [before.cpuMicros[index] ?? null, after.cpuMicros[index] ?? null];
    const isKnown = from !== null && to !== null && operations > 0;
    return { name, cpuMicrosPerOperation: isKnown ? (to - from) / operations : null };
  });
}

/** Takes the latencies from the first tally, and the errors from all. */
function summary(
  tallies: [Tally, ...Tally[]],
  before: Reading,
  after: Reading,
  processes: readonly MeasuredProcess[],
): Measurement {
  const [{ latency }] = tallies;
  const seconds = (after.atMs - before.atMs) / 1_000;
  return {
    operations: latency.count,
    seconds,
    opsPerSecond: latency.count / seconds,
    latencyMs: {
      p50: latency.percentileMs(50),
      p99: latency.percentileMs(99),
      p999: latency.percentileMs(99.9),
      max: latency.maxMs,
    },
    cpu: cpuCosts(processes, before, after, latency.count),
    errors: summed(tallies),
  };
}

function summed(tallies: readonly Tally[]): Record<string, number> {
  const errors: Record<string, number> = {};
  for (const tally of tallies) {
    for (const [code, count] of tally.errors) errors[code] = (errors[code] ?? 0) + count;
  }
  return errors;
}
