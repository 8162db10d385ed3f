/**
 * Periodically rewrites the data folder's identity file, so that the node can detect when an older copy of the folder
 * is restored.
 */
import { FOLDER_STAMP_PERIOD_MS } from '../../core/defaults.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { DataFolder } from './data-folder.js';

export class FolderStamper {
  #lastRewrite: Promise<void> | undefined;
  #rewriteTimer: Timer | undefined;

  constructor(
    private readonly folder: Pick<DataFolder, 'stamp'>,
    private readonly clock: Pick<Clock, 'setTimer'>,
    private readonly log: Pick<Log, 'warn'>,
  ) {}

  start(): void {
    this.#lastRewrite ??= this.#rewriteIdentity();
  }

  /** Stops the periodic rewrites of the identity file, after waiting for the one in flight. */
  async stop(): Promise<void> {
    await this.#lastRewrite;
    this.#rewriteTimer?.cancel();
  }

  async #rewriteIdentity(): Promise<void> {
    // Client writes do not depend on rewriting the identity file, so a failure such as a full disk is only logged.
    await this.folder.stamp().catch((error: unknown) => {
      this.log.warn({ error: String(error) }, "Failed to update the data folder's identity file; will retry");
    });
    this.#rewriteTimer = this.clock.setTimer(FOLDER_STAMP_PERIOD_MS, () => {
      this.#lastRewrite = this.#rewriteIdentity();
    });
  }
}
