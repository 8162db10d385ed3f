/** Faults that erase the data of a node or zone, or roll it back to an earlier copy. */
import { existsSync } from 'node:fs';
import { cp, rename, rm } from 'node:fs/promises';
import type { LocalCluster } from '../../cluster/local-cluster.js';
import type { ChaosTarget, Fault } from './fault.js';
import { kill, nodeAmong } from './node-faults.js';
import { onNodeOrZone } from './zone-fault.js';

type ClusterWithDataFolders = Pick<LocalCluster, 'nodes'>;
type Restartable = ClusterWithDataFolders & Pick<LocalCluster, 'kill' | 'restart'>;

/** Returns a fault that kills the node and deletes its data. Healing restarts it empty, with the same id. */
export function loseDisk(cluster: ChaosTarget & ClusterWithDataFolders, nodeOrZone: string): Fault {
  return onNodeOrZone(cluster.nodes, nodeOrZone, (id) => loseNodeDisk(cluster, id));
}

function loseNodeDisk(cluster: ChaosTarget & ClusterWithDataFolders, id: string): Fault {
  const killed = kill(cluster, id);
  return {
    ...killed,
    description: `disk of ${id} is lost`,
    async inject() {
      const folder = nodeAmong(cluster.nodes, id).folder;
      await killed.inject();
      await rm(folder, { recursive: true, force: true });
    },
    probe: async () =>
      (await killed.probe()) ??
      (existsSync(nodeAmong(cluster.nodes, id).folder) ? `the data folder of ${id} still exists` : undefined),
  };
}

/** Copying is retried because a running node may delete files during the copy. */
const COPY_ATTEMPTS = 5;

/** Copies the data directory of a running node to `copy`, replacing anything at that path. */
export async function copyRunningFolder(folder: string, copy: string): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    await rm(copy, { recursive: true, force: true });
    try {
      return await cp(folder, copy, { recursive: true });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || attempt === COPY_ATTEMPTS) throw error;
    }
  }
}

/**
 * Returns a fault that simulates restoring a stale disk snapshot. Injecting copies the node's data directory. Healing
 * kills the node, restores the copy and restarts the node.
 */
export function rollbackDisk(cluster: Restartable, nodeOrZone: string): Fault {
  return onNodeOrZone(cluster.nodes, nodeOrZone, (id) => rollbackNodeDisk(cluster, id));
}

function rollbackNodeDisk(cluster: Restartable, id: string): Fault {
  const copyOf = (folder: string): string => `${folder}.rollback`;
  let isCopied = false;
  return {
    description: `disk of ${id} will be rolled back to this point`,
    async inject() {
      if (isCopied) return;
      const folder = nodeAmong(cluster.nodes, id).folder;
      await copyRunningFolder(folder, copyOf(folder));
      isCopied = true;
    },
    probe: () => Promise.resolve(isCopied ? undefined : `the data folder of ${id} has not been copied yet`),
    async heal() {
      if (!isCopied) return;
      isCopied = false;
      const folder = cluster.nodes.find((node) => node.id === id)?.folder;
      // The node left the cluster after its data was copied, so there is nothing to roll back.
      if (folder === undefined) return;
      await cluster.kill(id);
      await rm(folder, { recursive: true });
      await rename(copyOf(folder), folder);
      await cluster.restart(id);
    },
  };
}
