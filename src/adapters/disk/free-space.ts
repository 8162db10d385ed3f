/** Tracks the free space of a node's disk, and gives up the reserve file when a write needs its space. */
import { statfs } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { diskLevelOf, isFull, reserveBytesOf, type DiskLevel } from '../../core/storage/disk-space.js';
import type { SpaceStats } from '../../core/live/node-stats.js';
import type { DiskSpace } from '../../ports/disk-space.js';
import type { Log } from '../../ports/log.js';
import { ReserveFile } from './reserve-file.js';

interface FileSystemSpace {
  readonly freeBytes: number;
  readonly capacityBytes: number;
}

/** Measures the file system that holds a folder. */
export type MeasureSpace = (folder: string) => Promise<FileSystemSpace>;

export const measureSpace: MeasureSpace = async (folder) => {
  const { bavail, blocks, bsize } = await statfs(folder);
  return { freeBytes: bavail * bsize, capacityBytes: blocks * bsize };
};

interface FreeSpaceOptions {
  /** The node's data folder. */
  readonly folder: string;
  readonly log: Log;
  readonly measure: MeasureSpace;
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

const MESSAGES: Readonly<Record<DiskLevel, readonly [keyof Log, string]>> = {
  ok: ['info', 'The disk has enough free space again'],
  low: ['warn', 'The disk is nearly full; the node accepts writes until only its reserve is free'],
  full: ['error', 'The disk is full; the node refuses writes that add data. Delete data or free disk space'],
  critical: ['error', 'The disk is full and half of the reserve is used; the node also refuses repairs that add data'],
};

export class FreeSpace implements DiskSpace {
  level: DiskLevel = 'ok';
  headroomBytes = Infinity;
  readonly #options: FreeSpaceOptions;
  readonly #file: ReserveFile;
  readonly #stop = new AbortController();
  #sizes: StoreSizes | undefined;
  /** Undefined if the file system reports no size, in which case the disk never counts as full. */
  #measured: FileSystemSpace | undefined;
  #fileBytes = 0;
  #writtenSinceMeasured = 0;
  /** Measurements and changes of the reserve file take turns, so that each sees both sizes at one time. */
  #queue: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  #hasFailed = false;

  constructor(options: FreeSpaceOptions) {
    this.#options = options;
    this.#file = new ReserveFile(options.folder);
  }

  get stats(): SpaceStats | undefined {
    if (this.#measured === undefined) return undefined;
    const { capacityBytes } = this.#measured;
    const [level, freeBytes] = [this.level, this.#usableBytes];
    return { level, freeBytes, capacityBytes, reserveBytes: reserveBytesOf(capacityBytes) };
  }

  /** Whether even a small write might fail unless the reserve file shrinks first. */
  get mustShrinkFile(): boolean {
    return this.#measured !== undefined && this.#measured.freeBytes < MEBIBYTE && this.#fileBytes > 0;
  }

  /** Starts the periodic measurement and the reserve file. Call it once the node has locked its folder. */
  start(sizes: StoreSizes): void {
    this.#sizes = sizes;
    void this.#run();
  }

  /** Ends all waits for space. Resolves once the reserve file is no longer in use. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#queue;
  }

  /** Counts an append to the write-ahead log, which can fill a small disk between two periodic measurements. */
  logged(bytes: number): void {
    this.#writtenSinceMeasured += bytes;
    this.#update();
    if (this.#writtenSinceMeasured < Math.max(MEBIBYTE / 2, this.headroomBytes / 64)) return;
    this.#writtenSinceMeasured = 0;
    void this.#inTurn(() => this.#measure());
  }

  /**
   * Shrinks the reserve file as far as a write of `bytes` needs, and returns the space that is then free. LevelDB
   * compacts without asking, so some more is released. The rest stays, in case another program takes that too.
   */
  makeRoom(bytes: number): Promise<number> {
    return this.#inTurn(async () => {
      await this.#measure();
      if (this.#measured === undefined) return Infinity;
      const { freeBytes, capacityBytes } = this.#measured;
      const spare = Math.max(0, freeBytes + this.#fileBytes - bytes - SLACK_BYTES);
      const kept = Math.floor(spare - Math.min(reserveBytesOf(capacityBytes) / 4, spare / 2));
      if (kept >= this.#fileBytes) return freeBytes;
      await this.#file.shrinkTo(kept).catch((error: unknown) => this.#failed(error));
      await this.#measure();
      return this.#measured.freeBytes;
    });
  }

  /** Resolves with true once `bytes` are free, or with false if the node stops first. */
  async waitFor(bytes: number): Promise<boolean> {
    const fits = async (): Promise<boolean> => (await this.makeRoom(bytes)) >= bytes + SLACK_BYTES;
    if (await fits()) return true;
    if (this.#waiting++ === 0)
      this.#options.log.error({ neededBytes: bytes }, 'The disk has no space left; the node waits until some is freed');
    try {
      while (await this.pause()) if (await fits()) return true;
      return false;
    } finally {
      this.#waiting -= 1;
    }
  }

  /** Waits for one period. Resolves with false if the node stops. */
  pause(ref = true): Promise<boolean> {
    return sleep(this.#options.periodMs ?? PERIOD_MS, true, { signal: this.#stop.signal, ref }).catch(() => false);
  }

  async #run(): Promise<void> {
    do
      await this.#inTurn(async () => {
        await this.#measure();
        await this.#growFile().catch((error: unknown) => this.#failed(error));
      });
    while (await this.pause(false));
  }

  async #growFile(): Promise<void> {
    if (this.#measured === undefined || isFull(this.level) || this.#waiting > 0 || this.#stop.signal.aborted) return;
    const { min, max, perPeriod } = RESERVE_FILE_BYTES;
    const reserve = reserveBytesOf(this.#measured.capacityBytes);
    const wanted = Math.min(min + this.#sizes!.storedBytes(), max, reserve / 2);
    // The file must not make the disk full for another node on it.
    const bytes = Math.floor(Math.min(wanted - this.#fileBytes, perPeriod, this.#measured.freeBytes - reserve));
    if (bytes >= Math.min(MEBIBYTE, wanted / 2)) await this.#file.grow(bytes);
  }

  async #measure(): Promise<void> {
    const { folder, measure } = this.#options;
    try {
      const [measured, fileBytes] = await Promise.all([measure(folder), this.#file.size()]);
      if (measured.capacityBytes > 0) this.#measured = measured;
      this.#fileBytes = fileBytes;
      this.#update();
    } catch (error) {
      this.#failed(error);
    }
  }

  get #usableBytes(): number {
    const unflushed = this.#sizes?.unflushedBytes() ?? 0;
    return Math.max(0, (this.#measured?.freeBytes ?? Infinity) + this.#fileBytes - unflushed);
  }

  #update(): void {
    const capacityBytes = this.#measured?.capacityBytes ?? 0;
    const level = diskLevelOf(this.#usableBytes, capacityBytes, this.level);
    this.headroomBytes = Math.max(0, this.#usableBytes - reserveBytesOf(capacityBytes) / 2);
    if (level === this.level) return;
    this.level = level;
    const [severity, message] = MESSAGES[level];
    this.#options.log[severity]({ ...this.stats, level: undefined, disk: level }, message);
  }

  #inTurn<T>(run: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(run);
    this.#queue = result;
    return result;
  }

  /** Before the start, opening the store reports an unusable folder. */
  #failed(error: unknown): void {
    if (this.#hasFailed || this.#sizes === undefined || this.#stop.signal.aborted) return;
    this.#hasFailed = true;
    this.#options.log.warn({ error }, 'The free disk space could not be measured or reserved; the node keeps trying');
  }
}
