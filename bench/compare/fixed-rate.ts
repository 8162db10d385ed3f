/** Compares the latency of stores under an open-loop load. Each store runs alone, on a new cluster. */
import type { Measurement } from '../measure.js';
import { Progress } from '../text/progress.js';
import type { AbsentSide, CompareOptions, PlannedSide } from './compare.js';
import { Side } from './side.js';

export const DEFAULT_RATE = 2_000;
/** A longer step would dilute the effect of a restart. */
const RESTARTED_SECONDS_MAX = 10;

export interface FixedRateOptions extends CompareOptions {
  /** Calls per second. */
  readonly rate?: number;
}

interface Step {
  readonly step: 'restarted' | 'warming up' | 'light' | 'steady';
  readonly rate: number;
  readonly seconds: number;
}

export interface FixedRateRow extends Step, Pick<Measurement, 'latencyMs' | 'errors'> {
  readonly side: string;
  /** The calls that were started. The latencies cover only those that succeeded. */
  readonly calls: number;
  readonly failed: number;
}

/** If a store fails, its error is recorded and the others continue. */
export async function compareAtFixedRate(
  planned: readonly PlannedSide[],
  options: FixedRateOptions,
): Promise<{ readonly rows: FixedRateRow[]; readonly failures: AbsentSide[] }> {
  const rows: FixedRateRow[] = [];
  const failures: AbsentSide[] = [];
  for (const side of planned) {
    try {
      rows.push(...(await measureSide(side, options)));
    } catch (error) {
      failures.push({ side: side.name, reason: error instanceof Error ? error.message : String(error) });
    }
  }
  return { rows, failures };
}

async function measureSide(planned: PlannedSide, options: FixedRateOptions): Promise<FixedRateRow[]> {
  process.stderr.write(`starting ${planned.name}, writing its keys and restarting its servers\n`);
  await using side = await Side.start({ keys: options.keys, seed: options.seed, ...planned, restart: true });
  const steps = stepsOf(options);
  const progress = new Progress(steps.length);
  const rows: FixedRateRow[] = [];
  try {
    for (const step of steps) {
      const title = `${planned.name} ${step.step}, ${step.rate} calls/s`;
      const calls = Math.max(1, Math.round(step.rate * step.seconds));
      progress.begins(title);
      const measured = await side.measure({ rate: step.rate, count: calls });
      progress.ended(title, measured);
      const { latencyMs, errors, operations } = measured;
      rows.push({ ...step, side: planned.name, calls, failed: calls - operations, latencyMs, errors });
    }
  } finally {
    progress.stop();
  }
  return rows;
}

/**
 * The rounds are joined into one interval, because a median of rounds would drop the stalls that this test looks for.
 */
function stepsOf({ rate = DEFAULT_RATE, seconds: roundSeconds, rounds, warmup }: FixedRateOptions): Step[] {
  const seconds = Number((roundSeconds * rounds).toFixed(3));
  const steps: Step[] = [
    { step: 'restarted', rate, seconds: Math.min(seconds, RESTARTED_SECONDS_MAX) },
    { step: 'warming up', rate, seconds: warmup },
    { step: 'light', rate: Math.ceil(rate / 4), seconds },
    { step: 'steady', rate, seconds },
  ];
  return steps.filter((step) => step.seconds > 0);
}
