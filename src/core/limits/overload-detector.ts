/**
 * Tells lasting overload from a backlog that will clear. A burst raises the backlog once, and callers that wait for
 * their replies keep it constant. Only arrivals above capacity raise it to a new maximum again and again.
 */

const INTERVAL_MS = 100;
/** Overload is lasting once this many intervals have set a maximum, and over after this many in a row have not. */
const GROWING_INTERVALS_MIN = 4;
const CALM_INTERVALS_MIN = 5;

export class OverloadDetector {
  /** Arrivals minus completions. Refused work stays counted, so that refusing does not hide the overload. */
  #backlog = 0;
  #maxBacklog = 0;
  /** The maximum after the first interval of the current growth, which may have been a burst. */
  #baseBacklog = 0;
  #completions = 0;
  #growingIntervals = 0;
  #calmIntervals = 0;
  #intervalEndsAtMs = 0;

  get isOverloaded(): boolean {
    return this.#growingIntervals >= GROWING_INTERVALS_MIN;
  }

  /** Whether the backlog has grown lately. */
  get isGrowing(): boolean {
    return this.#growingIntervals > 0;
  }

  /** How many requests the current overload has added to the backlog. */
  get growth(): number {
    return this.#maxBacklog - this.#baseBacklog;
  }

  /** Starts measuring from the current backlog. */
  reset(nowMs: number): void {
    this.#backlog = this.#maxBacklog = this.#completions = this.#growingIntervals = 0;
    this.#intervalEndsAtMs = nowMs + INTERVAL_MS;
  }

  arrived(): void {
    this.#backlog += 1;
  }

  completed(): void {
    this.#backlog -= 1;
    this.#completions += 1;
  }

  tick(nowMs: number): void {
    // Growth without any completion is an outage, which may end before the deadlines. It extends the interval.
    if (nowMs < this.#intervalEndsAtMs || (this.#completions === 0 && this.#backlog > this.#maxBacklog)) return;
    this.#intervalEndsAtMs = nowMs + INTERVAL_MS;
    this.#completions = 0;
    if (this.#backlog > this.#maxBacklog) {
      this.#maxBacklog = this.#backlog;
      this.#calmIntervals = 0;
      if (++this.#growingIntervals === 1) this.#baseBacklog = this.#backlog;
    } else if (++this.#calmIntervals >= CALM_INTERVALS_MIN) {
      this.#growingIntervals = 0;
      // An old maximum must not hide the next overload.
      this.#maxBacklog = (this.#maxBacklog + this.#backlog) / 2;
    }
  }
}
