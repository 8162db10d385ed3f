/**
 * A clock that excludes time during which this process was paused (SIGSTOP, garbage collection, a busy core). The
 * failure detector uses it so that a local pause does not make every peer look silent.
 */
export class PauseAwareClock {
  #unpausedElapsedMs = 0;
  #tickedAtMs: number | undefined;

  /** @param stepMaxMs - the most that the clock advances between two ticks */
  constructor(private stepMaxMs: number) {}

  /** Changes the most that the clock advances until the next tick. Call it directly after a tick. */
  limitStep(stepMaxMs: number): void {
    this.stepMaxMs = stepMaxMs;
  }

  /** Advances the clock. Call at least every `stepMaxMs`. */
  tick(nowMs: number): void {
    this.#unpausedElapsedMs = this.at(nowMs);
    this.#tickedAtMs = nowMs;
  }

  /** Returns the elapsed milliseconds, excluding pauses. */
  at(nowMs: number): number {
    const sinceMs = nowMs - (this.#tickedAtMs ?? nowMs);
    return this.#unpausedElapsedMs + Math.min(Math.max(0, sinceMs), this.stepMaxMs);
  }
}
