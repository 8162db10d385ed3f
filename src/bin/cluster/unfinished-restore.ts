/** Keeps nodes from starting while their restore is unfinished. They would form a cluster without the backup's keys. */
import { isAlive } from '../../../cluster/processes/run-file.js';
import { folderOf, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { ownerOf, readRestoreMarker } from '../../adapters/disk/data-folder.js';
import type { NodeTopology } from '../../core/cluster-file/topology.js';
import { invalidArgument } from '../../core/errors.js';

/** Throws INVALID_ARGUMENT if a restore has begun for one of the nodes and has not finished. */
export async function refuseUnfinishedRestore(cluster: ClusterFile, starting: readonly NodeTopology[]): Promise<void> {
  // Other nodes' folders may be unreadable. If its own is, or has a marker, a node also fails when it opens the folder.
  const folders = await Promise.all(
    cluster.topology.nodes.map(async (node) => {
      const folder = folderOf(cluster, node);
      return { folder, marker: await readRestoreMarker(folder).catch(() => undefined) };
    }),
  );
  for (const node of starting) {
    // A restore of several nodes may have ended before it marked this node's folder, or after it completed it.
    const marked = folders.filter(({ marker }) => marker?.nodes.includes(node.id));
    const marker = marked[0]?.marker;
    if (marker === undefined || (await ownerOf(folderOf(cluster, node)))?.cluster === cluster.topology.name) continue;
    const remedy = isAlive(marker)
      ? `Wait for the restore, which is running as process ${marker.pid}.`
      : unfinishedRestoreRemedy(
          marker.command,
          marked.map(({ folder }) => folder),
        );
    throw invalidArgument(`The restore of node ${node.id} has not finished. Nothing was started. ${remedy}`);
  }
}

export function unfinishedRestoreRemedy(command: string, folders: readonly string[]): string {
  return (
    `To repeat the restore, run \`${command}\`. ` +
    `To abandon it and start without the backup's keys, delete everything in ${[...new Set(folders)].join(', ')}.`
  );
}
