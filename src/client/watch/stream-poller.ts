/** One timer for the periodic checks of all of a client's watches, because thousands of timers would slow its calls. */
import type { AsyncContext } from '../../ports/async-contexts.js';
import type { Clock, Timer } from '../../ports/clock.js';

/** The interval for checking membership and reopening failed streams. */
const POLL_MS = 500;

export class StreamPoller {
  readonly #checks = new Set<() => void>();
  #timer: Timer | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly context: AsyncContext,
  ) {}

  add(check: () => void): void {
    if (this.#checks.size === 0) this.context.run(() => this.#schedule());
    this.#checks.add(check);
  }

  delete(check: () => void): void {
    this.#checks.delete(check);
    if (this.#checks.size === 0) this.#timer?.cancel();
  }

  #schedule(): void {
    this.#timer = this.clock.setTimer(POLL_MS, () => {
      this.#schedule();
      // A check may delete and add itself, and must not then run again.
      for (const check of [...this.#checks]) if (this.#checks.has(check)) check();
    });
  }
}
