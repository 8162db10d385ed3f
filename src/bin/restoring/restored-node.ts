/** Builds a new node's data folder from a backup in a temporary location, then renames it into place atomically. */
import { readdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { folderOf, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { openDataFolder } from '../../adapters/disk/data-folder.js';
import { openLevelStore } from '../../adapters/disk/level-store.js';
import { syncFolder } from '../../adapters/disk/private-files.js';
import { recordCodec } from '../../adapters/disk/record-codec.js';
import { openLogFiles } from '../../adapters/disk/wal-files.js';
import { createLogger } from '../../adapters/system/logger.js';
import { systemClock } from '../../adapters/system/system-clock.js';
import { systemRandom } from '../../adapters/system/system-random.js';
import type { NodeTopology } from '../../core/cluster-file/topology.js';
import { invalidArgument } from '../../core/errors.js';
import { checkpointEntry } from '../../node/log/checkpoints.js';
import { Journal } from '../../node/log/journal.js';
import { openWalStore } from '../../node/log/wal-recovery.js';
import type { LoggedStore, MetadataChange, Store } from '../../ports/store.js';
import type { WalDisk } from '../../ports/wal-disk.js';
import { writeUsers } from '../node-process/node-users.js';
import { writeTo } from './store-builder.js';

export class RestoredNode {
  private constructor(
    readonly id: string,
    private readonly folder: string,
    private readonly draft: string,
  ) {}

  /** Creates the temporary folder. Throws INVALID_ARGUMENT if the node already has data. */
  static async begin(cluster: ClusterFile, node: NodeTopology): Promise<RestoredNode> {
    const folder = folderOf(cluster, node);
    await requireEmptyFolder(node.id, folder);
    const draft = `${folder}.restoring`;
    await rm(draft, { recursive: true, force: true });
    await openDataFolder({ folder: draft, cluster: cluster.topology.name, node: node.id });
    return new RestoredNode(node.id, folder, draft);
  }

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

  /** Renames the temporary folder to the node's data folder. Call {@link finish} first. */
  async commit(): Promise<void> {
    await rename(this.draft, this.folder);
    await syncFolder(dirname(this.folder));
  }

  discard(): Promise<void> {
    return rm(this.draft, { recursive: true, force: true });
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

async function requireEmptyFolder(id: string, folder: string): Promise<void> {
  const found = await readdir(folder).catch((cause: unknown) => {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return [];
    const message = `The data folder of node ${id} cannot be read: ${(cause as Error).message}. Nothing was changed. Fix the path or its permissions, or restore into another folder with --cluster.`;
    throw invalidArgument(message, cause);
  });
  if (found.length === 0) return;
  if (found.length === 1 && found[0] === 'lost+found')
    throw invalidArgument(
      `The data folder of node ${id}, ${folder}, is the root of a volume, which a restore cannot replace. Nothing was ` +
        'changed. Set "folder" in the cluster file to a subfolder of it.',
    );
  const message =
    `Node ${id} already has data in ${folder}. Nothing was changed. Restore into another folder with --cluster, ` +
    'or move this data away first.';
  throw invalidArgument(message);
}
