/** Tracks latency per class of call to decide when to send a hedged request. */
import { CALL_CLASSES, type Call } from '../call.js';
import { HedgeDelay, type HedgeDelayOptions } from '../resilience/hedge-delay.js';

export interface HedgeSettings extends HedgeDelayOptions {
  readonly reads: boolean;
  readonly writes: boolean;
}

export class Hedging {
  readonly #delaysByCallClass: readonly HedgeDelay[];
  readonly #isHedged: (call: Call) => boolean;

  constructor({ reads, writes, ...options }: HedgeSettings) {
    this.#delaysByCallClass = CALL_CLASSES.map(() => new HedgeDelay(options));
    this.#isHedged = (call) => call.target === null && !call.waitsAtPrimary && (call.mutates ? writes : reads);
  }

  /** Records how long a call's first attempt took to be answered or to time out. */
  observe(call: Call, latencyMs: number, nowMs: number): void {
    this.#delaysByCallClass[call.classIndex]!.observe(latencyMs, nowMs);
  }

  /** Returns the delay before the call is hedged, or undefined if it should not be hedged. */
  delayMs(call: Call, nowMs: number): number | undefined {
    return this.#isHedged(call) ? this.#delaysByCallClass[call.classIndex]!.delayMs(call.hedges, nowMs) : undefined;
  }
}
