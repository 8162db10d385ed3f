/** Repeats storage operations that fail with a {@link TransientFailure}, with exponential backoff. */
import { TransientFailure } from '../../core/storage/transient-failure.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';

const DELAY_MS_MIN = 10;
const DELAY_MS_MAX = 1_000;
/** How long a stopping node keeps retrying. */
export const STOP_TIMEOUT_MS = 5_000;

type Callback<Result extends unknown[]> = (error: Error | null, ...result: Result) => void;

export class StoreRetries {
  /** The next attempts, which share one timer. */
  readonly #waiting: (() => void)[] = [];
  /** The operations that have failed and not yet ended. */
  #stalledOperationCount = 0;
  #failure: TransientFailure | undefined;
  #delayMs = DELAY_MS_MIN;
  #stalledAtMs = 0;
  #deadlineMs = Infinity;

  constructor(
    private readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs'>,
    private readonly log: Pick<Log, 'info' | 'error'>,
  ) {}

  /** The latest failure, for as long as an operation is being retried. */
  get stall(): string | undefined {
    return this.#failure?.message;
  }

  /** Calls `attempt` until it succeeds or fails in another way, and passes that outcome to `done`. */
  run<Result extends unknown[]>(attempt: (done: Callback<Result>) => void, done: Callback<Result>): void {
    let hasFailed = false;
    const ended: Callback<Result> = (error, ...result) => {
      if (error instanceof TransientFailure && this.clock.monotonicMs() < this.#deadlineMs) {
        if (!hasFailed) this.#stalledOperationCount += 1;
        hasFailed = true;
        return this.#scheduleRetry(error, () => attempt(ended));
      }
      if (hasFailed && --this.#stalledOperationCount === 0) this.#endStall(error === null);
      done(error, ...result);
    };
    attempt(ended);
  }

  /** Passes on the failures that outlast {@link STOP_TIMEOUT_MS} from now, so that they cannot prevent a shutdown. */
  limit(): void {
    this.#deadlineMs = Math.min(this.#deadlineMs, this.clock.monotonicMs() + STOP_TIMEOUT_MS);
  }

  #scheduleRetry(failure: TransientFailure, retry: () => void): void {
    if (this.#failure === undefined) {
      this.#stalledAtMs = this.clock.monotonicMs();
      this.log.error({ error: failure.message }, 'The store is stalled; retrying');
    }
    this.#failure = failure;
    if (this.#waiting.push(retry) > 1) return;
    this.clock.setTimer(this.#delayMs, () => {
      for (const run of this.#waiting.splice(0)) run();
    });
    this.#delayMs = Math.min(DELAY_MS_MAX, 2 * this.#delayMs);
  }

  #endStall(hasRecovered: boolean): void {
    this.#failure = undefined;
    this.#delayMs = DELAY_MS_MIN;
    const stalledMs = Math.round(this.clock.monotonicMs() - this.#stalledAtMs);
    if (hasRecovered) this.log.info({ stalledMs }, 'The store works again');
  }
}
