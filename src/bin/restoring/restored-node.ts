/** Builds a new node's data from a backup in a temporary folder. */
import { join } from 'node:path';
import { openLevelStore } from '../../adapters/disk/level-store.js';
import { syncFolder } from '../../adapters/disk/private-files.js';
import { recordCodec } from '../../adapters/disk/record-codec.js';
import { openLogFiles } from '../../adapters/disk/wal-files.js';
import { createLogger } from '../../adapters/system/logger.js';
import { systemClock } from '../../adapters/system/system-clock.js';
import { systemRandom } from '../../adapters/system/system-random.js';
import { checkpointEntry } from '../../node/log/checkpoints.js';
import { Journal } from '../../node/log/journal.js';
import { openWalStore } from '../../node/log/wal-recovery.js';
import type { LoggedStore, MetadataChange, Store } from '../../ports/store.js';
import type { WalDisk } from '../../ports/wal-disk.js';
import { writeUsers } from '../node-process/node-users.js';
import { writeTo } from './store-builder.js';

export class RestoredNode {
  constructor(
    readonly id: string,
    private readonly draft: string,
  ) {}

  get storeFolder(): string {
    return join(this.draft, 'store');
  }

  /** Saves the cluster's users, so that the node requires authentication from its first start. */
  saveUsers(users: string): Promise<void> {
    return writeUsers(this.draft, users);
  }

  /** Gives the filled store its encoded key filter, a write-ahead log and the node's own metadata. */
  async finish(filter: Uint8Array, metadata: readonly MetadataChange[]): Promise<void> {
    const backing = await openLevelStore({ folder: this.storeFolder });
    let disk: WalDisk | undefined;
    let store: LoggedStore;
    try {
      disk = await openLogFiles(join(this.draft, 'log'));
      await writeTo(backing, { records: [], metadata: firstCheckpoint(filter, disk) });
      store = await this.#openWithWal(backing, disk);
    } catch (error) {
      await backing.close();
      disk?.close();
      throw error;
    }
    // A restore that fills the disk must fail, not wait for space as a node does.
    store.limitRetries?.();
    try {
      await writeTo(store, { records: [], metadata });
    } finally {
      await store.close();
    }
    await syncFolder(this.draft);
  }

  #openWithWal(store: Store, disk: WalDisk): Promise<LoggedStore> {
    const log = createLogger({ fields: { node: this.id }, level: 'error' });
    return new Promise((resolve, reject) => {
      openWalStore({ store, disk, codec: recordCodec, clock: systemClock, random: systemRandom, log }, (opened) => {
        if (opened instanceof Error) reject(opened);
        else resolve(opened);
      });
    });
  }
}

function firstCheckpoint(filter: Uint8Array, { checksum }: WalDisk): MetadataChange[] {
  const journal = new Journal('filter/', checksum);
  journal.replace(filter);
  const { chunks, extent } = journal.takeUpdate();
  return [...chunks, checkpointEntry({ id: systemRandom.hex64(), position: 0, filter: extent })];
}
