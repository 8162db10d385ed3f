/** Disks that forget: all that they held, or what was written since a copy of them was made. */
import { existsSync } from 'node:fs';
import { cp, rename, rm } from 'node:fs/promises';
import type { LocalCluster } from '../../cluster/local-cluster.js';
import type { ChaosTarget, Fault } from './fault.js';
import { kill, nodeAmong } from './node-faults.js';

type WithFolders = Pick<LocalCluster, 'nodes'>;

/** Kills the node and deletes its folder. Healing starts it with an empty one, under its old name. */
export function loseDisk(cluster: ChaosTarget & WithFolders, id: string): Fault {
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
      (existsSync(nodeAmong(cluster.nodes, id).folder) ? `the folder of ${id} is there` : undefined),
  };
}

/** Files come and go while a store is copied. */
const ATTEMPTS = 5;

/** Copies the data folder of a node that runs. What was at `copy` before is deleted. */
export async function copyRunningFolder(folder: string, copy: string): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    await rm(copy, { recursive: true, force: true });
    try {
      return await cp(folder, copy, { recursive: true });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || attempt === ATTEMPTS) throw error;
    }
  }
}

/**
 * Copies the folder of the node now. Healing it kills the node, puts the copy in the folder's place, and starts it again, as a
 * restored virtual machine or a well-meant backup of the folder does it.
 */
export function rollbackDisk(cluster: WithFolders & Pick<LocalCluster, 'kill' | 'restart'>, id: string): Fault {
  const copyOf = (folder: string): string => `${folder}.rollback`;
  let isCopied = false;
  return {
    description: `disk of ${id} goes back to this moment`,
    async inject() {
      if (isCopied) return;
      const folder = nodeAmong(cluster.nodes, id).folder;
      await copyRunningFolder(folder, copyOf(folder));
      isCopied = true;
    },
    probe: () => Promise.resolve(isCopied ? undefined : `the folder of ${id} is not copied`),
    async heal() {
      if (!isCopied) return;
      isCopied = false;
      const folder = cluster.nodes.find((node) => node.id === id)?.folder;
      // The node was removed after the copy was made.
      if (folder === undefined) return;
      await cluster.kill(id);
      await rm(folder, { recursive: true });
      await rename(copyOf(folder), folder);
      await cluster.restart(id);
    },
  };
}
