/** The clocks of a client's machine, which can sleep, drift and be set. */
import type { Clock, Timer } from '../../../src/ports/clock.js';
import type { Host, Scheduler, SimEvent } from './scheduler.js';
import { EPOCH } from './sim-clock.js';

export class ClientMachine implements Clock, Host {
  readonly dead = false;
  paused = false;
  #kept: SimEvent[] = [];
  /** The monotonic clock's reading at `atMs` of simulated time, and its speed since then. */
  #monotonic = { ms: 0, atMs: 0, speed: 1 };

  /** @param wallOffsetMs - the wall clock minus the monotonic clock, which equals simulated time at first */
  constructor(
    private readonly scheduler: Scheduler,
    public wallOffsetMs = 0,
  ) {}

  monotonicMs(): number {
    const { ms, atMs, speed } = this.#monotonic;
    return ms + (this.scheduler.nowMs - atMs) * speed;
  }

  physicalMicros(): number {
    return EPOCH + Math.round((this.monotonicMs() + this.wallOffsetMs) * 1_000);
  }

  setTimer(delayMs: number, run: () => void): Timer {
    const dueMs = this.monotonicMs() + delayMs;
    const check = (): void => {
      const leftMs = dueMs - this.monotonicMs();
      if (leftMs > 1e-6) event = this.scheduler.atTime(leftMs / this.#monotonic.speed, this, check);
      else run();
    };
    let event = this.scheduler.atTime(delayMs, this, check);
    return { cancel: () => void (event.cancelled = true) };
  }

  defer(run: () => void): void {
    this.scheduler.after(0, this, run);
  }

  keep(event: SimEvent): void {
    this.#kept.push(event);
  }

  /** Makes both clocks run at this multiple of the true speed. */
  drift(speed: number): void {
    this.#monotonic = { ms: this.monotonicMs(), atMs: this.scheduler.nowMs, speed };
  }

  /** Stops both clocks and holds all events. */
  sleep(): void {
    this.paused = true;
    this.drift(0);
  }

  /** A laptop sets its wall clock as it wakes. A virtual machine may not. */
  wake(setsWallClock: boolean): void {
    if (setsWallClock) this.wallOffsetMs += this.scheduler.nowMs - this.#monotonic.atMs;
    this.paused = false;
    this.drift(1);
    for (const event of this.#kept.splice(0)) this.scheduler.again(event);
  }
}
