/** A node that votes stamps its data folder again and again, so that no older copy passes for it. */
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

  /** Resolves once nothing is written any more. */
  async stop(): Promise<void> {
    await this.#last;
    this.#next?.cancel();
  }

  async #renew(): Promise<void> {
    // No write depends on the stamp, so a node that is short of room or of file descriptors goes on.
    await this.folder.stamp().catch((error: unknown) => {
      this.log.warn({ error: String(error) }, 'The data folder could not be stamped anew. This is tried again');
    });
    this.#next = this.clock.setTimer(FOLDER_STAMP_PERIOD_MS, () => {
      this.#last = this.#renew();
    });
  }
}
