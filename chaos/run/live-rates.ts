/** Computes live throughput and latency from a history that is still being recorded. */
import { Histogram } from '../measure/histogram.js';
import { historyTimeMs } from '../history-writer.js';
import type { HistoryEvent } from '../history.js';

export interface Rates {
  readonly callsPerSecond: number;
  /** Share of calls that failed or whose outcome is unknown, 0 to 1. */
  readonly failed: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** Each `take()` returns statistics for the calls that completed since the previous one. */
export class LiveRates {
  readonly #invokeTimeByProcess = new Map<string, number>();
  #eventsRead = 0;
  #intervalStartMs = historyTimeMs();

  constructor(private readonly history: readonly HistoryEvent[]) {}

  take(): Rates {
    const latency = new Histogram();
    let failed = 0;
    for (; this.#eventsRead < this.history.length; this.#eventsRead += 1) {
      const { type, process, time, code } = this.history[this.#eventsRead]!;
      if (type === 'invoke') this.#invokeTimeByProcess.set(process, time);
      else if (type === 'ok' || code === 'CONDITION_FAILED')
        latency.record(time - (this.#invokeTimeByProcess.get(process) ?? time));
      else failed += 1;
    }
    const nowMs = historyTimeMs();
    const calls = latency.count + failed;
    const callsPerSecond = (calls * 1_000) / Math.max(1, nowMs - this.#intervalStartMs);
    this.#intervalStartMs = nowMs;
    const failedShare = calls === 0 ? 0 : failed / calls;
    return { callsPerSecond, failed: failedShare, p50Ms: latency.percentileMs(50), p99Ms: latency.percentileMs(99) };
  }
}
