/**
 * Measures how long the machine may have been suspended. The monotonic clock stops during a sleep, which therefore
 * looks like a forward step of the wall clock. Only a node's time can tell the two apart.
 */
import { CLOCK_BOUND_MS } from '../core/defaults.js';
import type { Clock } from '../ports/clock.js';

/** The wall clock may fall behind by this much through its resolution, or a delay between reading the two clocks. */
const NOISE_MS = 20;

export class SleepTracker {
  /** The time for which the machine may have slept before a node last reported its time. */
  settledMs = 0;
  /** The forward steps since then that are within the allowed skew. They always count as sleep. */
  shortStepsMs = 0;
  /** The larger steps since then, which a node's time can disprove. */
  longStepsMs = 0;
  /** When the last long step was noticed, on the monotonic clock. */
  wokeAtMs = -Infinity;
  /** The highest lead of the wall clock over the monotonic clock since the wall clock was last set back. */
  #leadMs = Infinity;
  #checkedAtMs = NaN;

  constructor(private readonly machine: Pick<Clock, 'physicalMicros' | 'monotonicMs'> | undefined) {}

  /** Reads both clocks, unless it has already done so at `nowMs`. */
  check(nowMs = NaN): void {
    if (this.machine === undefined || nowMs === this.#checkedAtMs) return;
    this.#checkedAtMs = nowMs;
    const [wallMs, monotonicMs] = [this.machine.physicalMicros() / 1_000, this.machine.monotonicMs()];
    const stepMs = wallMs - monotonicMs - this.#leadMs;
    if (stepMs > 0 || stepMs < -NOISE_MS) this.#leadMs = wallMs - monotonicMs;
    if (stepMs <= CLOCK_BOUND_MS) this.shortStepsMs += Math.max(0, stepMs);
    else [this.longStepsMs, this.wokeAtMs] = [this.longStepsMs + stepMs, monotonicMs];
  }

  /** Called when a node's time shows that the machine has slept for at most `maxMs`. */
  settle(maxMs: number): void {
    this.settledMs += this.shortStepsMs + Math.max(0, Math.min(this.longStepsMs, maxMs));
    this.shortStepsMs = this.longStepsMs = 0;
  }
}
