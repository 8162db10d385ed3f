/** Periodically renews a voter's data folder stamp so that a restored older copy is detected. */
import { FOLDER_STAMP_PERIOD_MS } from '../../core/defaults.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { DataFolder } from './data-folder.js';

export class FolderStamper {
  #last: Promise<void> | undefined;
  #next: Timer | undefined;

  constructor(
    private readonly folder: Pick<DataFolder, 'stamp'>,
    private readonly clock: Pick<Clock, 'setTimer'>,
    private readonly log: Pick<Log, 'warn'>,
  ) {}

  start(): void {
    this.#last ??= this.#renew();
  }

  /** Resolves after any stamp write in flight has finished. */
  async stop(): Promise<void> {
    await this.#last;
    this.#next?.cancel();
  }

  async #renew(): Promise<void> {
    // No write depends on the stamp, so running out of disk space or file descriptors here is not fatal.
    await this.folder.stamp().catch((error: unknown) => {
      this.log.warn({ error: String(error) }, 'Failed to renew the data folder stamp; will retry');
    });
    this.#next = this.clock.setTimer(FOLDER_STAMP_PERIOD_MS, () => {
      this.#last = this.#renew();
    });
  }
}
