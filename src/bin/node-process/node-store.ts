/** Opens a node's storage: a write-ahead log (WAL) in front of LevelDB. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { FreeSpace } from '../../adapters/disk/free-space.js';
import type { CompactionOptions } from '../../adapters/disk/level-compactor.js';
import type { LevelTuning } from '../../adapters/disk/level-database.js';
import { openProvisionalStore, type LevelStoreOptions } from '../../adapters/disk/level-store.js';
import { migrateMetadataChange } from '../../adapters/disk/migrations/old-tombstone-index.js';
import { exists } from '../../adapters/disk/private-files.js';
import { openLogFiles } from '../../adapters/disk/wal-files.js';
import { recordCodec } from '../../adapters/disk/record-codec.js';
import { requireSpaceToReopen, storeWaitingForSpace, walWaitingForSpace } from '../../adapters/disk/disk-full-retry.js';
import { ReopeningStore } from '../../adapters/disk/reopening-store.js';
import { openFailure, TruncatedLog, UnreplayableWrites } from '../../adapters/disk/store-failures.js';
import {
  METADATA_ENTRIES_MAX,
  decodeMetadata,
  type PersistentMetadata,
} from '../../node/replica/persistent-metadata.js';
import type { Policy } from '../../core/policy.js';
import type { Store } from '../../ports/store.js';
import type { WalDisk } from '../../ports/wal-disk.js';
import type { WalEnd } from '../../node/log/write-ahead-log.js';
import type { WalStore } from '../../node/log/wal-store.js';
import { openWalStore, type WalStoreOptions } from '../../node/log/wal-recovery.js';

export interface NodeStoreOptions extends Pick<
  WalStoreOptions,
  'clock' | 'random' | 'log' | 'frames' | 'segmentBytes' | 'took' | 'onFatal' | 'probePeriodMs'
> {
  /** Path of the node's data folder, which holds the LevelDB store and the write-ahead log. */
  readonly folder: string;
  /** Enables background compaction of the LevelDB store. */
  readonly compaction?: CompactionOptions | undefined;
  /** Makes writes wait for disk space instead of failing. */
  readonly space?: FreeSpace | undefined;
  readonly tuning?: LevelTuning | undefined;
  readonly migration?: LevelStoreOptions['migration'];
  readonly allowsUnreadableValues?: LevelStoreOptions['allowsUnreadableValues'];
  /** Whether no other node has this node's keys. A truncated WAL then needs an operator's decision. */
  readonly isOnlyCopy?: boolean | undefined;
}

const ACCEPT_LOSS_FILE = 'accept-loss';

/** How soon a node notices that a background compaction has failed. */
const PROBE_PERIOD_MS = 2_000;

const WAL_WARNINGS = {
  torn: 'The write-ahead log has an incomplete end. That is normal after a power cut; otherwise its last writes may be lost',
  truncated: 'The write-ahead log was truncated; this node has lost acknowledged writes',
} as const;

/**
 * Opens a node's store, and migrates it if an earlier release wrote it. Throws {@link FulcrumError} if the folder is
 * locked, not writable, corrupt or in a newer format, and then leaves its files as they were.
 */
export async function openNodeStore({
  folder,
  compaction,
  space,
  tuning,
  migration,
  allowsUnreadableValues,
  isOnlyCopy = false,
  ...options
}: NodeStoreOptions): Promise<WalStore> {
  const [storeFolder, logFolder, marker] = [join(folder, 'store'), join(folder, 'log'), join(folder, ACCEPT_LOSS_FILE)];
  const levelOptions = { ...tuning, folder: storeFolder, compaction, allowsUnreadableValues };
  const first = await openProvisionalStore({ ...levelOptions, migration });
  const requireSpace = space && ((): Promise<void> => requireSpaceToReopen(space, storeFolder));
  const store = new ReopeningStore(first, { folder: storeFolder, reopen: () => reopen(levelOptions), requireSpace });
  const confirmStore = async (end: WalEnd, unreplayed: readonly string[]): Promise<void> => {
    if (end === 'truncated' && isOnlyCopy && !exists(marker)) throw new TruncatedLog(logFolder, marker);
    if (unreplayed.length > 0 && isOnlyCopy && !exists(marker)) throw new UnreplayableWrites(unreplayed, marker);
    if (end !== 'intact') options.log.warn({ folder: logFolder }, WAL_WARNINGS[end]);
    await first.confirm();
    // Delete the operator's accept-loss file, so that any later data loss needs a new confirmation.
    if (isOnlyCopy) await rm(marker, { force: true });
  };
  const confirm: WalStoreOptions['confirm'] = (end, done, unreplayed = []) =>
    void confirmStore(end, unreplayed).then(() => done(null), done);
  let files: WalDisk | undefined;
  try {
    files = await openLogFiles(logFolder);
    const disk = space === undefined ? files : walWaitingForSpace(files, space);
    const backing = space === undefined ? store : storeWaitingForSpace(store, space, storeFolder);
    const probePeriodMs = compaction && PROBE_PERIOD_MS;
    const recovery = { codec: recordCodec, confirm, migrateMetadataChange };
    return await new Promise<WalStore>((resolve, reject) => {
      openWalStore({ probePeriodMs, ...options, ...recovery, store: backing, disk }, (opened) => {
        if (opened instanceof Error) reject(opened);
        else resolve(opened);
      });
    });
  } catch (error) {
    await store.close();
    files?.close();
    throw openFailure(logFolder, error);
  }
}

/** Opens the LevelDB store of a running node again. */
async function reopen(options: LevelStoreOptions): Promise<Store> {
  const store = await openProvisionalStore({ ...options, onVerified: undefined });
  try {
    await new Promise<void>((resolve, reject) => {
      store.metadata('log', '', '', 1, (error, [checkpoint]) => {
        // Opening an emptied folder creates a new store, which must not pass for this node's data.
        if (error === null && checkpoint !== undefined) resolve();
        else reject(error ?? new Error('corruption: its files were removed while the node ran'));
      });
    });
    await store.confirm();
    return store;
  } catch (error) {
    await store.close();
    throw openFailure(options.folder, error);
  }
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
