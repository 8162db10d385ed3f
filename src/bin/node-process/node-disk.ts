/** Fits a node's storage to its disk, and watches the disk's use and free space. */
import { markDamaged } from '../../adapters/disk/data-folder.js';
import { DiskMonitor } from '../../adapters/disk/disk-monitor.js';
import { FreeSpace, type MeasureSpace } from '../../adapters/disk/free-space.js';
import { BLOCK_CACHE_BYTES } from '../../adapters/disk/level-database.js';
import { openWhenSpaceIsFree } from '../../adapters/disk/disk-full-retry.js';
import { defaultWriteBufferBytes, memoryScale } from '../../adapters/system/machine-memory.js';
import { isFull } from '../../core/storage/disk-space.js';
import type { WalStore } from '../../node/log/wal-store.js';
import type { RedundancyCheck } from '../../node/repair/redundancy-check.js';
import type { Log } from '../../ports/log.js';
import { DamagedFolderPruner } from './damaged-folder-pruner.js';
import type { NodeStoreOptions } from './node-store.js';
import type { StartupReporter } from './startup-reporter.js';

export class NodeDisk {
  readonly space: FreeSpace;
  readonly monitor: DiskMonitor;
  #pruner: DamagedFolderPruner | undefined;

  constructor(
    private readonly folder: string,
    private readonly log: Log,
    measure: MeasureSpace,
    private readonly startup: StartupReporter,
    reserveBytes?: number,
  ) {
    this.space = new FreeSpace({ folder, log, measure, reserveBytes });
    this.monitor = new DiskMonitor(folder, log, this.space);
  }

  /** Runs a step of the startup, and waits for space if the step finds the disk full. */
  withSpace<T>(step: () => Promise<T>): Promise<T> {
    return openWhenSpaceIsFree(this.space, step, () => this.startup.reached({ step: 'waiting for free disk space' }));
  }

  /**
   * Returns the store's options that depend on the machine. The disk has been measured once {@link withSpace} ran.
   *
   * @param nodeIndex - the node's position in the cluster
   */
  storeOptions(nodeIndex: number): Pick<NodeStoreOptions, 'space' | 'segmentBytes' | 'tuning' | 'compaction'> {
    const { space } = this;
    const { segmentBytes, writeBufferBytesMax, ...sizes } = space.fileSizes;
    // Replicas get the same writes. With equal buffers, they would all flush and compact at once, and slow every quorum.
    const bufferShare = 1 - (Math.max(0, nodeIndex) % 3) / 8;
    return {
      space,
      segmentBytes,
      tuning: {
        ...sizes,
        cacheBytes: Math.floor(BLOCK_CACHE_BYTES * memoryScale()),
        writeBufferBytes: Math.floor(bufferShare * Math.min(defaultWriteBufferBytes(), writeBufferBytesMax)),
        onVerified: (done, total) => this.startup.verified(done, total),
      },
      compaction: {
        listener: this.monitor,
        freeBytes: (wanted) => space.makeRoom(wanted),
        // The size is 0 until the store has opened and is measured.
        storedBytes: () => this.monitor.storedBytes || Infinity,
        isFull: () => isFull(space.level),
      },
    };
  }

  async start(store: WalStore): Promise<void> {
    await this.monitor.start();
    this.space.start({
      unflushedBytes: () => store.unflushedBytes,
      storedBytes: () => this.monitor.storedBytes,
    });
  }

  /** Frees space in the `damaged-…` folders whenever the disk is nearly full. Call it once the node has started. */
  startPruning(check: RedundancyCheck): void {
    this.#pruner = new DamagedFolderPruner({ folder: this.folder, log: this.log, space: this.space, check });
  }

  /** Makes the next start recover the store, even if a compaction has hidden the damage from its checks by then. */
  markDamaged(what: string): void {
    try {
      markDamaged(this.folder, what);
    } catch (error) {
      this.log.error({ error }, 'The damage could not be recorded, so a restart may miss it; use "fulcrum replace"');
    }
  }

  async stop(): Promise<void> {
    this.monitor.stop();
    await Promise.all([this.#pruner?.stop(), this.space.stop()]);
  }
}
