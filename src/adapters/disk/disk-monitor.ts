/** Tracks a node's disk use and its open files, and the results of its background compactions. */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { DiskStats } from '../../core/live/node-stats.js';
import type { Log } from '../../ports/log.js';
import { errnoOf, isDiskError } from './disk-errors.js';
import type { FreeSpace } from './free-space.js';
import type { CompactionListener } from './level-compactor.js';
import { descriptorsNeeded, openFilesAdvice, openFilesLimit } from './open-files.js';

const PERIOD_MS = 5_000;
/** The share of the limit on open files from which the node warns. */
const OPEN_FILES_WARNING_SHARE = 0.8;
const WARNING_PERIOD_MS = 3_600_000;

export class DiskMonitor implements CompactionListener {
  #stats: DiskStats = { storeBytes: 0, walBytes: 0, compactions: 0, compactionFailures: 0, reclaimedBytes: 0 };
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;
  #descriptorsNeeded: number | undefined;
  #warnedAtMs = -Infinity;

  /** @param folder - The node's data folder. */
  constructor(
    private readonly folder: string,
    private readonly log: Log,
    private readonly space?: Pick<FreeSpace, 'stats'>,
  ) {}

  /** The sizes are those of the last periodic measurement, so reading them does no I/O. */
  get stats(): DiskStats {
    return { ...this.#stats, ...(this.space && { space: this.space.stats }) };
  }

  get storedBytes(): number {
    return this.#stats.storeBytes + this.#stats.walBytes;
  }

  /** Measures the folders now, and then periodically until {@link stop}. */
  async start(): Promise<void> {
    try {
      const [store, wal] = [join(this.folder, 'store'), join(this.folder, 'log')];
      const storeFiles = await readdir(store);
      this.#checkOpenFiles(descriptorsNeeded(storeFiles));
      const storeBytes = await totalBytes(store, storeFiles);
      const walBytes = await totalBytes(wal, await readdir(wal));
      this.#stats = { ...this.#stats, storeBytes, walBytes };
    } catch (error) {
      const advice = errnoOf(error) === 'EMFILE' ? `. ${openFilesAdvice(this.#descriptorsNeeded)}` : '';
      if (!this.#isStopped)
        this.log.warn({ error }, `Disk use could not be measured; its metrics are out of date${advice}`);
    }
    if (!this.#isStopped) this.#timer = setTimeout(() => void this.start(), PERIOD_MS).unref();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  compacted(bytes: number): void {
    const { compactions, reclaimedBytes } = this.#stats;
    this.#stats = { ...this.#stats, compactions: compactions + 1, reclaimedBytes: reclaimedBytes + bytes };
  }

  failed(error: unknown): void {
    this.#stats = { ...this.#stats, compactionFailures: this.#stats.compactionFailures + 1 };
    this.log.error({ error }, 'Compaction failed; deleted data still takes up disk space');
  }

  #checkOpenFiles(needed: number): void {
    this.#descriptorsNeeded = needed;
    const limit = openFilesLimit() ?? Infinity;
    if (needed < OPEN_FILES_WARNING_SHARE * limit || performance.now() - this.#warnedAtMs < WARNING_PERIOD_MS) return;
    this.#warnedAtMs = performance.now();
    this.log.warn({ limit, needed }, `The node may soon run out of open files. ${openFilesAdvice(needed, limit)}`);
  }
}

/**
 * Returns the total size of a folder's files. Checks one file at a time, to keep the thread pool free for the
 * write-ahead log.
 */
async function totalBytes(folder: string, names: readonly string[]): Promise<number> {
  let bytes = 0;
  for (const name of names) {
    try {
      bytes += (await stat(join(folder, name))).size;
    } catch (error) {
      // A compaction may have removed the file since it was listed.
      if (!isDiskError(error, 'missing')) throw error;
    }
  }
  return bytes;
}
