/**
 * Returns the disk space of deleted and overwritten data in the background. LevelDB compacts only when a level grows,
 * so deletions alone free nothing. The compactor works on one small key range at a time and pauses in between. It also
 * schedules the collection of value files.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { storeClosedError } from '../../core/errors.js';
import type { StoreBatch } from '../../ports/store.js';
import { measureSpace } from './file-system-space.js';
import { BYTE_KEYS, type LevelDatabase } from './level-database.js';
import { diskBytesOf, estimateGarbage, keyAfter, splitIntoRanges, type ByteRange } from './level-garbage.js';
import type { MakeChanges } from './level-writer.js';
import type { ValueFileGc } from './value-file-gc.js';

const MEBIBYTE = 1024 * 1024;

/** LevelDB cannot interrupt a compaction, so the size of a range also bounds the delay of a shutdown. */
const TABLES_PER_RANGE = 2;
/** The least garbage for which a range is compacted, as a share of a table. */
const GARBAGE_TABLES_MIN = 1 / 4;
/** The share of a range or a value file that must be garbage. On a full disk, space matters more than the rewriting. */
const GARBAGE_SHARE_MIN = { normal: 1 / 2, full: 1 / 10 };
/**
 * How much live data one compaction pass samples to estimate garbage. A large store reads more, because each key range
 * has a minimum sample size.
 */
const PASS_SAMPLE_BYTES = 32 * MEBIBYTE;
const RANGE_SAMPLE_BYTES_MIN = 256 * 1024;
/** A compaction also rewrites LevelDB's memtable and level 0, which needs the space of this many write buffers. */
const SPARE_WRITE_BUFFERS = 4;
/** Extra disk space for the pointers that value file garbage collection rewrites in one batch. */
const STEP_SPARE_BYTES = 512 * 1024;
const PERIOD_MS = 2_000;
/** The pause after each step of the work, as a multiple of the time that the step took. */
const PAUSE_FACTOR = 3;
/** The time between passes, as a multiple of the time that the last pass spent on ranges where it freed nothing. */
const PASS_DELAY_FACTOR = { afterDeletions: 30, afterWrites: 200, full: 4 };
/** Limits the time between passes, because a stall of the process during a pass also counts as time spent. */
const IDLE_PERIODS_PER_RANGE_MAX = 15;
const MANY_DELETIONS_THRESHOLD = 100;
const RETRY_MS = { normal: 60_000, full: 10_000 };

export interface CompactionListener {
  compacted(reclaimedBytes: number): void;
  failed(error: unknown): void;
}

export interface CompactionOptions {
  readonly listener: CompactionListener;
  /** How often to check whether a pass is due. */
  readonly periodMs?: number;
  /** Returns the free space of the store's file system, after trying to make `wantedBytes` free. */
  readonly freeBytes?: (wantedBytes: number) => Promise<number>;
  /** Returns the size of the node's files, which limits that of LevelDB's memtable and level 0. */
  readonly storedBytes?: () => number;
  /** Returns whether the node refuses writes for lack of space. */
  readonly isFull?: () => boolean;
}

interface CompactorDeps extends CompactionOptions {
  readonly database: LevelDatabase;
  readonly folder: string;
  readonly writeBufferBytes: number;
  readonly tableBytes: number;
  /** Writes through the store's queue. */
  readonly write: (make: MakeChanges) => Promise<void>;
  readonly collector: ValueFileGc;
}

type DiskSpaceMode = 'normal' | 'full';

export class LevelCompactor {
  readonly #deps: CompactorDeps;
  /** For each value file whose collection failed, the time of the next attempt. */
  readonly #retryAtMs = new Map<number, number>();
  /** Requested collections. They run in the compactor's loop, because two collections must not overlap. */
  readonly #gcRequests: (() => Promise<void>)[] = [];
  readonly #abortController = new AbortController();
  readonly #backgroundTask: Promise<void>;
  /** Starts as true, because an earlier process may have left garbage. */
  #hasChanged = true;
  #deletions = 0;
  /** The mode of the last pass. */
  #passMode: DiskSpaceMode = 'normal';
  /** The number of ranges in the last pass. */
  #lastPassRangeCount = 0;

  constructor(deps: CompactorDeps) {
    this.#deps = deps;
    this.#backgroundTask = this.#run();
  }

  /** Records a write to the store. The compactor does no work while the store is unchanged. */
  changed({ records, metadata }: StoreBatch): void {
    // Even an idle node keeps rewriting its repair watermarks and its checkpoint.
    this.#hasChanged ||= records.length > 0 || metadata.some(({ space }) => space !== 'meta' && space !== 'log');
    for (const { record } of records) if (record === null || record.state?.hasValue === false) this.#deletions += 1;
  }

  /** Collects a value file soon, however little of it is garbage. */
  rewrite(id: number): Promise<unknown> {
    const { signal } = this.#abortController;
    const collect = (): Promise<unknown> => (signal.aborted ? Promise.reject(storeClosedError()) : this.#collect(id));
    if (signal.aborted) return collect();
    return new Promise((resolve, reject) => this.#gcRequests.push(() => collect().then(resolve, reject)));
  }

  /** Resolves once the compactor no longer uses the database. */
  stop(): Promise<void> {
    this.#abortController.abort();
    return this.#backgroundTask.then(() => this.#runRequests());
  }

  async #run(): Promise<void> {
    const { listener, collector, periodMs = PERIOD_MS } = this.#deps;
    let [endedMs, overheadMs] = [0, 0];
    while (await this.#pause(periodMs)) {
      await this.#runRequests();
      this.#hasChanged ||= this.#diskSpaceMode === 'full' && this.#passMode !== 'full';
      const restMs = Math.min(
        this.#passDelayFactor * overheadMs,
        IDLE_PERIODS_PER_RANGE_MAX * periodMs * this.#lastPassRangeCount,
      );
      for (const [id, atMs] of this.#retryAtMs) {
        if (performance.now() < atMs) continue;
        this.#retryAtMs.delete(id);
        this.#hasChanged = true;
      }
      try {
        if (collector.isDue) await this.#collectValueGarbage(0);
        if (!this.#hasChanged || performance.now() < endedMs + restMs) continue;
        this.#hasChanged = false;
        this.#deletions = 0;
        this.#passMode = this.#diskSpaceMode;
        overheadMs = await this.#runCompactionPass();
      } catch (error) {
        if (this.#abortController.signal.aborted) return;
        listener.failed(error);
        this.#hasChanged = true;
        await this.#pause(RETRY_MS[this.#diskSpaceMode]);
      }
      endedMs = performance.now();
    }
  }

  async #runRequests(): Promise<void> {
    for (const run of this.#gcRequests.splice(0)) await run();
  }

  #collect(id: number): Promise<number> {
    return this.#deps.collector.collect(id, (bytes) => this.#requireSpace(bytes + STEP_SPARE_BYTES));
  }

  get #diskSpaceMode(): DiskSpaceMode {
    return this.#deps.isFull?.() === true ? 'full' : 'normal';
  }

  get #passDelayFactor(): number {
    if (this.#diskSpaceMode === 'full' && (this.#deletions > 0 || this.#passMode !== 'full'))
      return PASS_DELAY_FACTOR.full;
    return this.#deletions >= MANY_DELETIONS_THRESHOLD
      ? PASS_DELAY_FACTOR.afterDeletions
      : PASS_DELAY_FACTOR.afterWrites;
  }

  get #garbageBytesMin(): number {
    return GARBAGE_TABLES_MIN * this.#deps.tableBytes;
  }

  /** Compacts every range that is mostly garbage. Returns the time spent on ranges where nothing was freed. */
  async #runCompactionPass(): Promise<number> {
    const { database, collector } = this.#deps;
    const ranges = splitIntoRanges(database, TABLES_PER_RANGE * this.#deps.tableBytes);
    this.#lastPassRangeCount = ranges.length;
    const sampleBytes = Math.max(RANGE_SAMPLE_BYTES_MIN, PASS_SAMPLE_BYTES / ranges.length);
    let overheadMs = await this.#collectValueGarbage(PAUSE_FACTOR);
    for (const range of ranges) {
      if (collector.isDue) await this.#collectValueGarbage(0);
      let [resumedMs, tookMs] = [performance.now(), 0];
      const pause = (): Promise<boolean> => {
        const stepMs = performance.now() - resumedMs;
        tookMs += stepMs;
        return this.#pause(PAUSE_FACTOR * stepMs).finally(() => (resumedMs = performance.now()));
      };
      const reclaimed = await this.#reclaim(range, sampleBytes, pause);
      if (!(await pause())) break;
      if (reclaimed < this.#garbageBytesMin / 2) overheadMs += tookMs;
    }
    return overheadMs;
  }

  /**
   * Collects the value files that are mostly garbage, and returns the time spent finding them. It stops pausing when
   * the files grow, because it must then keep up with the writes.
   */
  async #collectValueGarbage(pauseFactor: number): Promise<number> {
    const { collector } = this.#deps;
    let overheadMs = -performance.now();
    for await (const { id, liveBytes } of collector.search(
      this.#abortController.signal,
      () => GARBAGE_SHARE_MIN[this.#diskSpaceMode],
    )) {
      const startedMs = performance.now();
      if (!this.#retryAtMs.has(id)) await this.#collectFile(id, liveBytes);
      if (!collector.isDue && this.#diskSpaceMode === 'normal')
        await this.#pause(pauseFactor * (performance.now() - startedMs));
      overheadMs -= performance.now() - startedMs;
    }
    return overheadMs + performance.now();
  }

  /** Reports a failure instead of throwing it, so that one damaged file does not keep all other garbage on disk. */
  async #collectFile(id: number, liveBytes: number): Promise<void> {
    const { listener } = this.#deps;
    try {
      // The live size is an estimate, so each step is checked too.
      if (liveBytes > 0) await this.#requireSpace(liveBytes + this.#garbageBytesMin);
      listener.compacted(await this.#collect(id));
    } catch (error) {
      this.#abortController.signal.throwIfAborted();
      this.#retryAtMs.set(id, performance.now() + RETRY_MS[this.#diskSpaceMode]);
      listener.failed(error);
    }
  }

  /** Compacts the range if that is worthwhile, and returns the number of bytes freed. */
  async #reclaim(range: ByteRange, sampleBytes: number, pause: () => Promise<unknown>): Promise<number> {
    const { database, listener } = this.#deps;
    if ((await diskBytesOf(database, range)) < this.#garbageBytesMin) return 0;
    const { diskBytes, liveBytes } = await estimateGarbage(database, range, sampleBytes, pause);
    if (diskBytes - liveBytes < Math.max(this.#garbageBytesMin, GARBAGE_SHARE_MIN[this.#diskSpaceMode] * diskBytes))
      return 0;
    const { writeBufferBytes, storedBytes = () => Infinity } = this.#deps;
    await this.#requireSpace(liveBytes + Math.min(SPARE_WRITE_BUFFERS * writeBufferBytes, storedBytes()));
    // LevelDB rewrites a table of the deepest level only if newer data overlaps it. Deleting an unused key in each
    // table creates that overlap.
    const markers = [range.from, ...range.tableStarts].map(keyAfter);
    await this.#remove(markers);
    await database.compactRange(range.from, range.to, BYTE_KEYS);
    // compactRange reports no errors. LevelDB returns them from the next write.
    await this.#remove(markers.slice(0, 1));
    const reclaimed = Math.max(0, diskBytes - (await diskBytesOf(database, range)));
    listener.compacted(reclaimed);
    return reclaimed;
  }

  /** LevelDB rejects all writes after a failed compaction, so none is started that could fill the disk. */
  async #requireSpace(bytes: number): Promise<void> {
    const { folder, freeBytes = () => measureSpace(folder).then((space) => space.freeBytes) } = this.#deps;
    const free = await freeBytes(bytes);
    if (free >= bytes) return;
    throw new Error(
      `Compacting the store in ${folder} needs ${Math.ceil(bytes / MEBIBYTE)} MiB of free disk space, but only ` +
        `${Math.floor(free / MEBIBYTE)} MiB are free. No data was changed. Free some space; the node tries again within a minute.`,
    );
  }

  #remove(keys: readonly Buffer[]): Promise<void> {
    return this.#deps.write(() => keys.map((key) => ({ key, value: null })));
  }

  /** Resolves with false as soon as the compactor is stopped. */
  #pause(ms: number): Promise<boolean> {
    return sleep(ms, true, { signal: this.#abortController.signal, ref: false }).catch(() => false);
  }
}
