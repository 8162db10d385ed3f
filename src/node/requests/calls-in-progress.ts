/** Checks the deadlines of a node's in-flight calls. */
import type { Clock } from '../../ports/clock.js';

/** How often in-flight calls check their deadlines. */
const TICK_MS = 20;

/** An in-flight call that checks its deadlines periodically. */
export interface TickListener {
  tick(nowMs: number): void;
}

/** Drives the deadline checks of all in-flight calls from a single timer. */
export class CallsInProgress {
  #calls = new Set<TickListener>();
  #ticking = false;

  constructor(private readonly clock: Clock) {}

  begins(call: TickListener): void {
    this.#calls.add(call);
    if (!this.#ticking) this.#tick();
  }

  ends(call: TickListener): void {
    this.#calls.delete(call);
  }

  #tick(): void {
    this.#ticking = this.#calls.size > 0;
    if (!this.#ticking) return;
    this.clock.setTimer(TICK_MS, () => {
      const nowMs = this.clock.monotonicMs();
      for (const call of this.#calls) call.tick(nowMs);
      // Recreate the set: once it is in V8's old generation, it keeps short-lived calls from being collected cheaply.
      this.#calls = new Set(this.#calls);
      this.#tick();
    });
  }
}
