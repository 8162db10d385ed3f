/** Opens a node's storage: a write-ahead log (WAL) in front of LevelDB. */
import { join } from 'node:path';
import type { CompactionOptions } from '../../adapters/disk/level-compactor.js';
import type { LevelTuning } from '../../adapters/disk/level-database.js';
import { openLevelStore, type LevelStoreOptions } from '../../adapters/disk/level-store.js';
import { openLogFiles } from '../../adapters/disk/wal-files.js';
import { recordCodec } from '../../adapters/disk/record-codec.js';
import { openFailure } from '../../adapters/disk/store-failures.js';
import {
  METADATA_ENTRIES_MAX,
  decodeMetadata,
  type PersistentMetadata,
} from '../../node/replica/persistent-metadata.js';
import type { Policy } from '../../core/policy.js';
import type { Store } from '../../ports/store.js';
import type { WalStore } from '../../node/log/wal-store.js';
import { openWalStore, type WalStoreOptions } from '../../node/log/wal-recovery.js';

export interface NodeStoreOptions extends Pick<
  WalStoreOptions,
  'clock' | 'random' | 'log' | 'frames' | 'segmentBytes' | 'took'
> {
  /** Path of the node's data folder, which holds the LevelDB store and the write-ahead log. */
  readonly folder: string;
  /** Enables background compaction of the LevelDB store. */
  readonly compaction?: CompactionOptions | undefined;
  readonly tuning?: LevelTuning | undefined;
  readonly valueFiles?: LevelStoreOptions['valueFiles'];
}

/**
 * Opens a node's store. Throws {@link FulcrumError} if the folder is locked, not writable, corrupt or in a newer
 * format.
 */
export async function openNodeStore({
  folder,
  compaction,
  tuning,
  valueFiles,
  ...options
}: NodeStoreOptions): Promise<WalStore> {
  const store = await openLevelStore({ ...tuning, folder: join(folder, 'store'), compaction, valueFiles, mayConvert });
  const logFolder = join(folder, 'log');
  try {
    const disk = await openLogFiles(logFolder);
    return await new Promise((resolve, reject) => {
      openWalStore({ ...options, store, disk, codec: recordCodec }, (opened) => {
        if (opened instanceof Error) reject(opened);
        else resolve(opened);
      });
    });
  } catch (error) {
    await store.close();
    throw openFailure(logFolder, error);
  }
}

/** No older release can open a store with transactions, so converting it would only delay the node's refusal to start. */
async function mayConvert(store: Store): Promise<boolean> {
  return !(await readNodeMetadata(store, 'PC/EC')).membershipConfig.transactions;
}

/** Reads the node's persistent metadata about itself and its peers. */
export function readNodeMetadata(store: Store, policy: Policy): Promise<PersistentMetadata> {
  return new Promise((resolve, reject) => {
    store.metadata('meta', '', '', METADATA_ENTRIES_MAX, (error, metadata) => {
      if (error === null) resolve(decodeMetadata(metadata, policy));
      else reject(error);
    });
  });
}
