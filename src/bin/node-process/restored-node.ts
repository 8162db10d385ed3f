/** Builds a new node's data folder from a backup in a temporary location, then renames it into place atomically. */
import { readdir, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { folderOf, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { openDataFolder } from '../../adapters/disk/data-folder.js';
import { syncFolder } from '../../adapters/disk/private-files.js';
import { createLogger } from '../../adapters/system/logger.js';
import { systemClock } from '../../adapters/system/system-clock.js';
import { systemRandom } from '../../adapters/system/system-random.js';
import type { NodeTopology } from '../../core/cluster-file/topology.js';
import { invalidArgument } from '../../core/errors.js';
import type { LoggedStore, StoreBatch } from '../../ports/store.js';
import { openNodeStore } from './node-store.js';
import { writeUsers } from './node-users.js';

export class RestoredNode {
  private constructor(
    readonly id: string,
    private readonly folder: string,
    private readonly draft: string,
    private readonly store: LoggedStore,
  ) {}

  /** Creates the temporary folder and its store. Throws INVALID_ARGUMENT if the node already has data. */
  static async begin(cluster: ClusterFile, node: NodeTopology): Promise<RestoredNode> {
    const folder = folderOf(cluster, node);
    await refuseData(node.id, folder);
    const draft = `${folder}.restoring`;
    await rm(draft, { recursive: true, force: true });
    await openDataFolder({ folder: draft, cluster: cluster.topology.name, node: node.id });
    const log = createLogger({ fields: { node: node.id }, level: 'error' });
    const store = await openNodeStore({ folder: draft, clock: systemClock, random: systemRandom, log });
    // A restore that fills the disk must fail, not wait for space as a node does.
    store.limitRetries();
    return new RestoredNode(node.id, folder, draft, store);
  }

  /** Writes a batch and resolves once it is durable. */
  write(batch: StoreBatch): Promise<void> {
    return new Promise((resolve, reject) => {
      this.store.write(batch, (error) => (error === null ? resolve() : reject(error)));
    });
  }

  /** Saves the cluster's users, so that the node requires authentication from its first start. */
  saveUsers(users: string): Promise<void> {
    return writeUsers(this.draft, users);
  }

  close(): Promise<void> {
    return this.store.close();
  }

  /** Renames the temporary folder to the node's data folder. Call {@link close} first. */
  async commit(): Promise<void> {
    await rename(this.draft, this.folder);
    await syncFolder(dirname(this.folder));
  }

  async discard(): Promise<void> {
    await this.store.close();
    await rm(this.draft, { recursive: true, force: true });
  }
}

async function refuseData(id: string, folder: string): Promise<void> {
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
