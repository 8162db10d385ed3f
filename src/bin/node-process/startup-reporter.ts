/** Tracks a node's startup for /readyz, and logs its progress if it takes long. */
import type { StartupProgress } from '../../edge/status/readiness.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';

const LOG_PERIOD_MS = 5_000;

export class StartupReporter {
  progress: StartupProgress = { step: 'opening the data folder' };
  #lastLoggedAtMs: number;

  constructor(
    private readonly clock: Pick<Clock, 'monotonicMs'>,
    private readonly log: Pick<Log, 'info'>,
  ) {
    this.#lastLoggedAtMs = clock.monotonicMs();
  }

  /** Records the number of verified tables. The write-ahead log is replayed after the last one. */
  verified(done: number, total: number): void {
    this.reached(done < total ? { step: 'verifying the store', done, total } : { step: 'replaying the log' });
  }

  migrated(progress: string): void {
    this.reached({ step: `migrating the store (${progress})` });
  }

  reached(progress: StartupProgress): void {
    this.progress = progress;
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.#lastLoggedAtMs < LOG_PERIOD_MS) return;
    this.#lastLoggedAtMs = nowMs;
    this.log.info(progress, 'The node is starting');
  }
}
