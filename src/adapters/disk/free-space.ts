/** Tracks the free space of a node's disk, and gives up the reserve file when a write needs its space. */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  diskLevelOf,
  diskThresholdsOf,
  isFull,
  reserveBytesMaxOf,
  type DiskLevel,
  type DiskThresholds,
} from '../../core/storage/disk-space.js';
import type { SpaceStats } from '../../core/live/node-stats.js';
import type { DiskSpace } from '../../ports/disk-space.js';
import type { Log } from '../../ports/log.js';
import { fileSizesFor, logBytesMaxOf, type FileSizes } from './file-sizes.js';
import type { FileSystemSpace } from './file-system-space.js';
import { ReserveFile } from './reserve-file.js';

/** Measures the file system that holds a folder. Only fault injection needs the node's current reserve. */
export type MeasureSpace = (folder: string, reserveBytes: number) => Promise<FileSystemSpace>;

interface FreeSpaceOptions {
  /** The node's data folder. */
  readonly folder: string;
  readonly log: Log;
  readonly measure: MeasureSpace;
  /** Default: sized by the node's data. */
  readonly reserveBytes?: number | undefined;
  /** How often the disk is measured while the node writes nothing. */
  readonly periodMs?: number;
}

interface StoreSizes {
  /** Returns the bytes in the write-ahead log that a checkpoint has yet to write to the store. */
  readonly unflushedBytes: () => number;
  /** Returns the size of the node's files. */
  readonly storedBytes: () => number;
}

const MEBIBYTE = 1024 * 1024;
const PERIOD_MS = 1_000;
/** The reserve file of an empty node. It grows with the data, until it covers a checkpoint and a restart. */
const RESERVE_FILE_BYTES = { min: 4 * MEBIBYTE, max: 256 * MEBIBYTE, perPeriod: 4 * MEBIBYTE };
/** Covers the file system's own blocks for a write. */
const SLACK_BYTES = 128 * 1024;

const DISK_LEVEL_MESSAGES: Readonly<Record<DiskLevel, readonly [keyof Log, string]>> = {
  ok: ['info', 'The disk has enough free space again'],
  low: ['warn', 'The disk is nearly full; the node accepts writes until only its reserve is free'],
  full: ['error', 'The disk is full; the node refuses writes that add data. Delete data or free disk space'],
  critical: ['error', 'The disk is full and half of the reserve is used; the node also refuses repairs that add data'],
};

export class FreeSpace implements DiskSpace {
  level: DiskLevel = 'ok';
  headroomBytes = Infinity;
  readonly #options: FreeSpaceOptions;
  readonly #reserveFile: ReserveFile;
  readonly #abortController = new AbortController();
  #storeSizes: StoreSizes | undefined;
  /** Undefined if the file system reports no size, in which case the disk never counts as full. */
  #measuredSpace: FileSystemSpace | undefined;
  #fileSizes: FileSizes | undefined;
  #reserveFileBytes = 0;
  #writtenSinceMeasured = 0;
  /**
   * Serializes disk measurements and resizes of the reserve file, so that the measured free space always matches the
   * file's measured size.
   */
  #queue: Promise<unknown> = Promise.resolve();
  #waiterCount = 0;
  #hasFailed = false;

  constructor(options: FreeSpaceOptions) {
    this.#options = options;
    this.#reserveFile = new ReserveFile(options.folder);
  }

  get stats(): SpaceStats | undefined {
    if (this.#measuredSpace === undefined) return undefined;
    const { capacityBytes } = this.#measuredSpace;
    const [level, freeBytes] = [this.level, this.#usableBytes];
    return { level, freeBytes, capacityBytes, reserveBytes: this.#thresholds().reserveBytes };
  }

  /** Chosen at the first use, because an open store cannot change them. */
  get fileSizes(): FileSizes {
    const { reserveBytes = reserveBytesMaxOf(this.#measuredSpace?.capacityBytes ?? Infinity) } = this.#options;
    return (this.#fileSizes ??= fileSizesFor(reserveBytes, this.#usableBytes));
  }

  /** Whether the free space is enough for a store of any size. */
  get isAmple(): boolean {
    return this.#measuredSpace === undefined || this.#usableBytes >= this.#thresholds(Infinity).warningBytes;
  }

  /** Whether even a small write might fail unless the reserve file shrinks first. */
  get mustShrinkFile(): boolean {
    return this.#measuredSpace !== undefined && this.#measuredSpace.freeBytes < MEBIBYTE && this.#reserveFileBytes > 0;
  }

  /** Starts the periodic measurement and the reserve file. Call it once the node has locked its folder. */
  start(sizes: StoreSizes): void {
    this.#storeSizes = sizes;
    void this.#run();
  }

  /** Ends all waits for space. Resolves once the reserve file is no longer in use. */
  async stop(): Promise<void> {
    this.#abortController.abort();
    await this.#queue;
  }

  /** Counts an append to the write-ahead log, which can fill a small disk between two periodic measurements. */
  logged(bytes: number): void {
    this.#writtenSinceMeasured += bytes;
    this.#updateDiskLevel();
    if (this.#writtenSinceMeasured < Math.max(MEBIBYTE / 2, this.headroomBytes / 64)) return;
    this.#writtenSinceMeasured = 0;
    void this.#runSerially(() => this.#measure());
  }

  /**
   * Shrinks the reserve file so that a write of `bytes` fits, and returns the free space. Releases some extra space for
   * LevelDB's background compactions, but keeps the rest so that other programs cannot take it.
   */
  makeRoom(bytes: number): Promise<number> {
    return this.#runSerially(async () => {
      await this.#measure();
      if (this.#measuredSpace === undefined) return Infinity;
      const { freeBytes } = this.#measuredSpace;
      const spare = Math.max(0, freeBytes + this.#reserveFileBytes - bytes - SLACK_BYTES);
      const kept = Math.floor(spare - Math.min(this.#thresholds().reserveBytes / 4, spare / 2));
      if (kept >= this.#reserveFileBytes) return freeBytes;
      await this.#reserveFile.shrinkTo(kept).catch((error: unknown) => this.#logFailureOnce(error));
      await this.#measure();
      return this.#measuredSpace.freeBytes;
    });
  }

  /** Resolves with true once `bytes` are free, or with false if the node stops first. */
  async waitFor(bytes: number): Promise<boolean> {
    const fits = async (): Promise<boolean> => (await this.makeRoom(bytes)) >= bytes + SLACK_BYTES;
    if (await fits()) return true;
    if (this.#waiterCount++ === 0)
      this.#options.log.error({ neededBytes: bytes }, 'The disk has no space left; the node waits until some is freed');
    try {
      while (await this.pause()) if (await fits()) return true;
      return false;
    } finally {
      this.#waiterCount -= 1;
    }
  }

  /** Waits for one period. Resolves with false if the node stops. */
  pause(ref = true): Promise<boolean> {
    return sleep(this.#options.periodMs ?? PERIOD_MS, true, { signal: this.#abortController.signal, ref }).catch(
      () => false,
    );
  }

  async #run(): Promise<void> {
    do
      await this.#runSerially(async () => {
        await this.#measure();
        await this.#growFile().catch((error: unknown) => this.#logFailureOnce(error));
      });
    while (await this.pause(false));
  }

  async #growFile(): Promise<void> {
    if (
      this.#measuredSpace === undefined ||
      isFull(this.level) ||
      this.#waiterCount > 0 ||
      this.#abortController.signal.aborted
    )
      return;
    const { min, max, perPeriod } = RESERVE_FILE_BYTES;
    const reserve = this.#thresholds().reserveBytes;
    const wanted = Math.min(min + this.#storeSizes!.storedBytes(), max, reserve / 2);
    // Limit the reserve file's growth, so that another node on the same disk does not see the disk as full.
    const bytes = Math.floor(
      Math.min(wanted - this.#reserveFileBytes, perPeriod, this.#measuredSpace.freeBytes - reserve),
    );
    if (bytes >= Math.min(MEBIBYTE, wanted / 2)) await this.#reserveFile.grow(bytes);
  }

  async #measure(): Promise<void> {
    const { folder, measure } = this.#options;
    try {
      const reserveBytes = this.stats?.reserveBytes ?? 0;
      const [measured, fileBytes] = await Promise.all([measure(folder, reserveBytes), this.#reserveFile.size()]);
      if (measured.capacityBytes > 0) this.#measuredSpace = measured;
      this.#reserveFileBytes = fileBytes;
      this.#updateDiskLevel();
    } catch (error) {
      this.#logFailureOnce(error);
    }
  }

  get #usableBytes(): number {
    const unflushed = this.#storeSizes?.unflushedBytes() ?? 0;
    return Math.max(0, (this.#measuredSpace?.freeBytes ?? Infinity) + this.#reserveFileBytes - unflushed);
  }

  #thresholds(storedBytes = this.#storeSizes?.storedBytes() ?? 0): DiskThresholds {
    const { capacityBytes } = this.#measuredSpace!;
    const logBytesMax = logBytesMaxOf(this.fileSizes);
    return diskThresholdsOf({ capacityBytes, storedBytes, logBytesMax, reserveBytes: this.#options.reserveBytes });
  }

  #updateDiskLevel(): void {
    if (this.#measuredSpace === undefined) return;
    const thresholds = this.#thresholds();
    const level = diskLevelOf(this.#usableBytes, thresholds, this.level);
    this.headroomBytes = Math.max(0, this.#usableBytes - thresholds.reserveBytes / 2);
    if (level === this.level) return;
    this.level = level;
    const [severity, message] = DISK_LEVEL_MESSAGES[level];
    this.#options.log[severity]({ ...this.stats, level: undefined, disk: level }, message);
  }

  #runSerially<T>(run: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(run);
    this.#queue = result;
    return result;
  }

  /**
   * Logs the first failure after `start`. Earlier failures are ignored, because opening the store reports an unusable
   * folder.
   */
  #logFailureOnce(error: unknown): void {
    if (this.#hasFailed || this.#storeSizes === undefined || this.#abortController.signal.aborted) return;
    this.#hasFailed = true;
    this.#options.log.warn({ error }, 'The free disk space could not be measured or reserved; the node keeps trying');
  }
}
