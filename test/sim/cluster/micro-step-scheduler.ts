/**
 * Picks the next event uniformly from all runnable events and ignores I/O delays. This reaches interleavings that
 * realistic delays would not. Time advances when no event is runnable, and also at random.
 */
import { EventHeap } from './event-heap.js';
import type { Prng } from '../plan/prng.js';
import type { Host, Scheduler, SimEvent } from './scheduler.js';

export class MicroStepScheduler implements Scheduler {
  nowMs = 0;
  readonly #waiting = new EventHeap();
  readonly #possible: SimEvent[] = [];
  #number = 0;

  /** @param hurry - the probability that time advances although an event is runnable */
  constructor(
    private readonly random: Prng,
    private hurry: number,
  ) {}

  atTime(delayMs: number, at: Host | undefined, run: () => void): SimEvent {
    const event = this.#event(Math.max(0, delayMs), at, run);
    this.#waiting.push(event);
    return event;
  }

  after(_delayMs: number, at: Host | undefined, run: () => void): SimEvent {
    const event = this.#event(0, at, run);
    this.#possible.push(event);
    return event;
  }

  again(event: SimEvent): void {
    this.#possible.push(event);
  }

  calm(): void {
    this.hurry = 0;
  }

  next(): SimEvent | undefined {
    for (;;) {
      const moveOn = this.#possible.length === 0 || this.random.chance(this.hurry);
      if (moveOn && !this.#advance() && this.#possible.length === 0) return undefined;
      if (this.#possible.length === 0) continue;
      const event = this.#take(this.random.below(this.#possible.length));
      if (event.cancelled || event.at?.dead === true) continue;
      if (event.at?.paused !== true) return event;
      event.at.keep(event);
    }
  }

  #event(delayMs: number, at: Host | undefined, run: () => void): SimEvent {
    this.#number += 1;
    return { at, run, dueMs: this.nowMs + delayMs, number: this.#number, cancelled: false };
  }

  /** Advances time to the next timer and makes all due timers runnable. Returns false if no timer is left. */
  #advance(): boolean {
    let first = this.#waiting.pop();
    while (first !== undefined && (first.cancelled || first.at?.dead === true)) first = this.#waiting.pop();
    if (first === undefined) return false;
    this.nowMs = Math.max(this.nowMs, first.dueMs);
    this.#possible.push(first);
    while (this.#waiting.first !== undefined && this.#waiting.first.dueMs <= this.nowMs)
      this.#possible.push(this.#waiting.pop()!);
    return true;
  }

  #take(index: number): SimEvent {
    const event = this.#possible[index]!;
    const last = this.#possible.pop()!;
    if (index < this.#possible.length) this.#possible[index] = last;
    return event;
  }
}
