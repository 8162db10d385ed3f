import type { Clock, Timer } from '../../src/ports/clock.js';

interface Pending {
  readonly atMs: number;
  readonly run: () => void;
}

/** A virtual clock that advances only when a test tells it to. */
export class FakeClock implements Clock {
  nowMs = 1_000;
  #timers: Pending[] = [];
  #deferred: (() => void)[] = [];
  readonly #thrown: Error[] = [];

  physicalMicros(): number {
    return 1_700_000_000_000_000 + this.nowMs * 1_000;
  }

  monotonicMs(): number {
    return this.nowMs;
  }

  setTimer(delayMs: number, run: () => void): Timer {
    const timer = { atMs: this.nowMs + delayMs, run };
    this.#timers.push(timer);
    return { cancel: () => void (this.#timers = this.#timers.filter((other) => other !== timer)) };
  }

  defer(run: () => void): void {
    this.#deferred.push(run);
  }

  get timers(): number {
    return this.#timers.length;
  }

  /** Runs deferred callbacks, and those that they schedule, without advancing the time. */
  async turn(): Promise<void> {
    await settlePromises();
    while (this.#deferred.length > 0) {
      const deferred = this.#deferred;
      this.#deferred = [];
      for (const run of deferred) this.#attempt(run);
      await settlePromises();
    }
    const [thrown] = this.#thrown.splice(0);
    if (thrown !== undefined) throw thrown;
  }

  /** A callback that throws does not prevent the others from running. */
  #attempt(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.#thrown.push(error as Error);
    }
  }

  /** Advances the time, firing timers in order. */
  async pass(ms: number): Promise<void> {
    const untilMs = this.nowMs + ms;
    await this.turn();
    for (let timer = this.#nextTimer(untilMs); timer !== undefined; timer = this.#nextTimer(untilMs)) {
      this.#timers.splice(this.#timers.indexOf(timer), 1);
      this.nowMs = Math.max(this.nowMs, timer.atMs);
      timer.run();
      await this.turn();
    }
    this.nowMs = untilMs;
    await this.turn();
  }

  #nextTimer(untilMs: number): Pending | undefined {
    return this.#timers.filter(({ atMs }) => atMs <= untilMs).sort((a, b) => a.atMs - b.atMs)[0];
  }
}

/** Waits until pending promise callbacks have run, including chained ones. */
async function settlePromises(): Promise<void> {
  for (let step = 0; step < 20; step += 1) await Promise.resolve();
}
