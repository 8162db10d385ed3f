import { setImmediate } from 'node:timers/promises';
import type { LoopClock } from '../../../chaos/measure/open-loop.js';

/** A virtual clock that advances by `stepMs` at each tick. */
export function tickClock(stepMs: number): LoopClock & { until(atMs: number): Promise<void> } {
  let nowMs = 0;
  let waiting: { readonly atMs: number; readonly wake: () => void }[] = [];
  return {
    nowMs: () => nowMs,
    until: (atMs) => new Promise((wake) => waiting.push({ atMs, wake })),
    tick: async () => {
      await setImmediate();
      nowMs += stepMs;
      for (const { atMs, wake } of waiting) if (atMs <= nowMs) wake();
      waiting = waiting.filter(({ atMs }) => atMs > nowMs);
    },
  };
}
