/** Offers a base load, a spike and the base load again in an open loop, and counts the outcomes. */
import type { Operations } from './closed-loop.js';
import { Histogram } from './histogram.js';
import { runOpenLoop, type LoopClock } from './open-loop.js';

/** The callers of the closed loop that measures capacity. */
export const CAPACITY_CALLERS = 256;
/** The time after the end of a spike from which no new call may fail. */
export const RECOVERY_MS = 1_000;
/** The load before and after a spike, as a share of the capacity. */
const BASE_SHARE = 0.25;
const LAG_MAX_MS = 100;

/** bench/etcd-go/spike.go mirrors this type and {@link SpikeCounts}. */
export interface SpikePlan {
  /** Calls per second before and after the spike. */
  readonly baseRate: number;
  readonly spikeRate: number;
  readonly beforeMs: number;
  readonly spikeMs: number;
  readonly afterMs: number;
  readonly lagMaxMs?: number | undefined;
}

export interface SpikeCounts {
  /** The calls that were due during the spike, and were started. */
  offered: number;
  /** The calls that succeeded in the second half of the spike, when the queues have filled. */
  served: number;
  /** The failed calls that were due later than {@link RECOVERY_MS} after the spike. */
  failedAfter: number;
  /** The latency of each call that was due during the spike, and succeeded. */
  readonly latenciesMs: number[];
  /** All failures, by code. */
  readonly errors: Record<string, number>;
}

export interface SpikeSummary extends Pick<SpikeCounts, 'failedAfter' | 'errors'> {
  readonly offeredPerSecond: number;
  readonly goodputPerSecond: number;
  /** Null if no call of the spike succeeded. */
  readonly p99Ms: number | null;
}

export type CallEvent = 'offered' | 'succeeded' | 'failed';
/** Receives each call's start and outcome, with the time since the start of the plan. */
type CallListener = (atMs: number, event: CallEvent, errorCode?: string) => void;

export function spikeRates(capacity: number, multiple: number): Pick<SpikePlan, 'baseRate' | 'spikeRate' | 'lagMaxMs'> {
  return { baseRate: capacity * BASE_SHARE, spikeRate: capacity * multiple, lagMaxMs: LAG_MAX_MS };
}

export async function runSpike(
  operations: Operations,
  { baseRate, spikeRate, beforeMs, spikeMs, afterMs, lagMaxMs }: SpikePlan,
  { onCall, clock }: { readonly onCall?: CallListener; readonly clock?: LoopClock } = {},
): Promise<SpikeCounts> {
  const counts: SpikeCounts = { offered: 0, served: 0, failedAfter: 0, latenciesMs: [], errors: {} };
  const spikeEndMs = beforeMs + spikeMs;
  const isInSpike = (atMs: number): boolean => atMs >= beforeMs && atMs < spikeEndMs;
  const steps = (
    [
      [baseRate, beforeMs],
      [spikeRate, spikeMs],
      [baseRate, afterMs],
    ] as const
  ).map(([rate, ms]) => {
    // The rate is rounded instead of the duration, so that each step starts at its planned time.
    const count = Math.max(1, Math.round((rate * ms) / 1_000));
    return { count, rate: (count * 1_000) / ms, lagMaxMs };
  });
  const started = (dueMs: number): void => {
    if (isInSpike(dueMs)) counts.offered += 1;
    onCall?.(dueMs, 'offered');
  };
  const ended = (dueMs: number, endMs: number, errorCode: string | undefined): void => {
    onCall?.(endMs, errorCode === undefined ? 'succeeded' : 'failed', errorCode);
    if (errorCode === undefined) {
      if (isInSpike(dueMs)) counts.latenciesMs.push(endMs - dueMs);
      if (isInSpike(endMs) && endMs >= beforeMs + spikeMs / 2) counts.served += 1;
    } else {
      counts.errors[errorCode] = (counts.errors[errorCode] ?? 0) + 1;
      if (dueMs > spikeEndMs + RECOVERY_MS) counts.failedAfter += 1;
    }
  };
  await runOpenLoop(operations, steps, { started, ended }, clock);
  return counts;
}

/** Combines the counts of the generators that ran one spike together. */
export function summarizeSpike(parts: readonly SpikeCounts[], spikeMs: number): SpikeSummary {
  const total = (field: 'offered' | 'served' | 'failedAfter'): number =>
    parts.reduce((sum, part) => sum + part[field], 0);
  const latency = new Histogram();
  const errors: Record<string, number> = {};
  for (const part of parts) {
    for (const ms of part.latenciesMs) latency.record(ms);
    for (const [code, count] of Object.entries(part.errors)) errors[code] = (errors[code] ?? 0) + count;
  }
  return {
    offeredPerSecond: (total('offered') * 1_000) / spikeMs,
    goodputPerSecond: (total('served') * 1_000) / (spikeMs / 2),
    p99Ms: latency.count === 0 ? null : latency.percentileMs(99),
    failedAfter: total('failedAfter'),
    errors,
  };
}
