/** Measures a cluster's capacity for puts, and then offers a multiple of it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../src/client/client.js';
import { ClosedLoop, type Operations } from '../measure/closed-loop.js';
import { runSpike, spikeRates, summarizeSpike, type SpikeSummary } from '../measure/spike.js';
import { findCapacity } from './spike-capacity.js';
import { SpikeTimeline, type SpikeSecond } from './spike-timeline.js';

export const SPIKE_DEFAULTS = { multiple: 3, seconds: 10, clients: 8 } as const;

const CAPACITY_STEP_MS = 2_500;
const BEFORE_MS = 3_000;
const AFTER_MS = 5_000;
/** The keys are written in turn, so that no key is busier than the others. */
const KEY_COUNT = 5_000;
/** Nodes serve small values nearly as fast as one process can send them, so those would overload nothing. */
const VALUE = 'x'.repeat(4_096);

export interface SpikeLoadOptions {
  readonly multiple: number;
  readonly seconds: number;
  readonly keyPrefix: string;
  readonly ttlMs?: number | undefined;
  /** Receives the rate of each step of the capacity measurement. */
  readonly onWarmUp?: (perSecond: number) => void;
  /** Called once the capacity is known, and then after each second. */
  readonly onProgress: (progress: SpikeProgress) => void;
}

export interface SpikeProgress {
  readonly capacityPerSecond: number;
  readonly timeline: readonly SpikeSecond[];
}

export async function offerSpike(
  clients: readonly Client[],
  { multiple, seconds, keyPrefix, ttlMs, onWarmUp, onProgress }: SpikeLoadOptions,
): Promise<SpikeProgress & SpikeSummary> {
  let calls = 0;
  const start = (): Promise<unknown> => {
    calls += 1;
    return clients[calls % clients.length]!.put(`${keyPrefix}${calls % KEY_COUNT}`, VALUE, { level: 'QUORUM', ttlMs });
  };
  const puts: Operations = { start, isRight: () => true };
  const capacityPerSecond = await measureCapacity(puts, onWarmUp);
  onProgress({ capacityPerSecond, timeline: [] });
  const times = { beforeMs: BEFORE_MS, spikeMs: seconds * 1_000, afterMs: AFTER_MS };
  const recorder = new SpikeTimeline(times, (timeline) => onProgress({ capacityPerSecond, timeline }));
  const plan = { ...times, ...spikeRates(capacityPerSecond, multiple) };
  const counts = await runSpike(puts, plan, { onCall: (...call) => recorder.record(...call) });
  return { capacityPerSecond, ...summarizeSpike([counts], times.spikeMs), timeline: recorder.finish() };
}

async function measureCapacity(operations: Operations, onWarmUp: SpikeLoadOptions['onWarmUp']): Promise<number> {
  let codes = '';
  const capacity = await findCapacity(async (callers) => {
    const startMs = performance.now();
    const loop = new ClosedLoop(operations, callers);
    await sleep(CAPACITY_STEP_MS);
    await loop.stop();
    const { latency, errors } = loop.takeTally();
    const perSecond = (latency.count * 1_000) / (performance.now() - startMs);
    codes = [...errors.keys()].join(', ') || codes;
    onWarmUp?.(perSecond);
    return perSecond;
  });
  if (capacity > 0) return capacity;
  throw new Error(`No put succeeded (${codes}), so the capacity is unknown and no spike was sent. Check the nodes.`);
}
