import { setTimeout as sleep } from 'node:timers/promises';
import { historyTimeMs } from '../history-writer.js';

/** The times at which a scenario's steps begin and end, in milliseconds after the construction of the schedule. */
export class Schedule {
  readonly #promiseByTime = new Map<number, Promise<void>>();
  #startMs = historyTimeMs();
  #lastReachedTimeMs = -Infinity;

  /** @param beforeAdvance - awaited before each time is reached. The wait postpones all later times. */
  constructor(timesMs: readonly number[], beforeAdvance?: () => Promise<void>) {
    let previous = Promise.resolve();
    for (const atMs of [...new Set(timesMs)].sort((a, b) => a - b)) {
      previous = previous.then(() => this.#advance(atMs, beforeAdvance));
      // If `beforeAdvance` rejects, every later time rejects, including those that nobody waits for.
      previous.catch(() => undefined);
      this.#promiseByTime.set(atMs, previous);
    }
  }

  /** Resolves at `atMs`, which must be one of the schedule's times. */
  reach(atMs: number): Promise<void> {
    return this.#promiseByTime.get(atMs)!;
  }

  hasReached(atMs: number): boolean {
    return this.#lastReachedTimeMs >= atMs;
  }

  async #advance(atMs: number, beforeAdvance?: () => Promise<void>): Promise<void> {
    await sleep(Math.max(0, this.#startMs + atMs - historyTimeMs()));
    const dueMs = historyTimeMs();
    await beforeAdvance?.();
    this.#startMs += historyTimeMs() - dueMs;
    this.#lastReachedTimeMs = atMs;
  }
}
