/** Measures a cluster's capacity for puts, and then offers a multiple of it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../src/client/client.js';
import { ClosedLoop, type Operations } from '../measure/closed-loop.js';
import { CAPACITY_CALLERS, runSpike, spikeRates, summarizeSpike, type SpikeSummary } from '../measure/spike.js';
import { SpikeTimeline, type SpikeSecond } from './spike-timeline.js';

export const SPIKE_DEFAULTS = { multiple: 3, seconds: 10, clients: 8 } as const;

const WARMUP_SECONDS = { min: 5, max: 20 };
const CAPACITY_MS = 3_000;
const BEFORE_MS = 3_000;
const AFTER_MS = 5_000;
/** The keys are written in turn, so the calls in flight share none at the measured capacity. */
const KEY_COUNT = 5_000;
const VALUE = 'x'.repeat(100);

export interface SpikeLoadOptions {
  readonly multiple: number;
  readonly seconds: number;
  readonly keyPrefix: string;
  readonly ttlMs?: number | undefined;
  /** Called once the capacity is known, and then after each second. */
  readonly onProgress: (progress: SpikeProgress) => void;
}

export interface SpikeProgress {
  readonly capacityPerSecond: number;
  readonly timeline: readonly SpikeSecond[];
}

export async function offerSpike(
  clients: readonly Client[],
  { multiple, seconds, keyPrefix, ttlMs, onProgress }: SpikeLoadOptions,
): Promise<SpikeProgress & SpikeSummary> {
  let calls = 0;
  const start = (): Promise<unknown> => {
    calls += 1;
    return clients[calls % clients.length]!.put(`${keyPrefix}${calls % KEY_COUNT}`, VALUE, { level: 'QUORUM', ttlMs });
  };
  const puts: Operations = { start, isRight: () => true };
  const capacityPerSecond = await measureCapacity(puts, () => calls > KEY_COUNT + CAPACITY_CALLERS);
  onProgress({ capacityPerSecond, timeline: [] });
  const times = { beforeMs: BEFORE_MS, spikeMs: seconds * 1_000, afterMs: AFTER_MS };
  const recorder = new SpikeTimeline(times, (timeline) => onProgress({ capacityPerSecond, timeline }));
  const plan = { ...times, ...spikeRates(capacityPerSecond, multiple) };
  const counts = await runSpike(puts, plan, { onCall: (...call) => recorder.record(...call) });
  return { capacityPerSecond, ...summarizeSpike([counts], times.spikeMs), timeline: recorder.finish() };
}

/** The warm-up lasts until every key exists, because inserts are slower than the overwrites of the spike. */
async function measureCapacity(operations: Operations, hasAllKeys: () => boolean): Promise<number> {
  const loop = new ClosedLoop(operations, CAPACITY_CALLERS);
  await sleep(WARMUP_SECONDS.min * 1_000);
  for (let second = WARMUP_SECONDS.min; second < WARMUP_SECONDS.max && !hasAllKeys(); second += 1) await sleep(1_000);
  loop.takeTally();
  const startMs = performance.now();
  await sleep(CAPACITY_MS);
  const { latency, errors } = loop.takeTally();
  const perSecond = (latency.count * 1_000) / (performance.now() - startMs);
  await loop.stop();
  if (perSecond > 0) return perSecond;
  const codes = [...errors.keys()].join(', ') || 'no reply';
  throw new Error(`No put succeeded (${codes}), so the capacity is unknown and no spike was sent. Check the nodes.`);
}
