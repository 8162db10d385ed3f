import { cp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { LocalCluster } from '../../../cluster/index.js';

/**
 * Copies a node's store, but not its WAL. With {@link restoreStore} this undoes later checkpoints, which run on a timer
 * and would make damage to the WAL harmless on a slow machine.
 */
export async function saveStore(cluster: LocalCluster, node: string): Promise<void> {
  const { folder } = cluster.nodes.find(({ id }) => id === node)!;
  await cluster.pause(node);
  await cp(join(folder, 'store'), `${folder}.store`, { recursive: true });
  await cluster.resume(node);
}

/** The node must be down. */
export async function restoreStore(folder: string): Promise<void> {
  await rm(join(folder, 'store'), { recursive: true });
  await rename(`${folder}.store`, join(folder, 'store'));
}
