/** Decides which data folders a restore fills, and which ones an interrupted run of it has already completed. */
import { processIdentity } from '../../../cluster/processes/run-file.js';
import { folderOf, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { ownerOf, type RestoreMarker } from '../../adapters/disk/data-folder.js';
import type { NodeTopology } from '../../core/cluster-file/topology.js';
import { hasDataError, TargetFolder } from './target-folder.js';

export interface RestorePlan {
  readonly targets: readonly TargetFolder[];
  /** Folders that were completed from the backup in `marker`. Their nodes may have served since. */
  readonly kept: readonly TargetFolder[];
  readonly marker: RestoreMarker;
}

/** Changes nothing. Throws INVALID_ARGUMENT if a node has any other data. */
export async function planRestore(
  cluster: ClusterFile,
  nodes: readonly NodeTopology[],
  command: string,
): Promise<RestorePlan> {
  const targets: TargetFolder[] = [];
  const kept: TargetFolder[] = [];
  let earlier: RestoreMarker | undefined;
  for (const node of nodes) {
    const folder = new TargetFolder(node.id, folderOf(cluster, node));
    const { marker, hasData } = await folder.inspect();
    (hasData ? kept : targets).push(folder);
    if (marker?.backup !== undefined) earlier = marker;
  }
  for (const folder of kept) {
    const owner = earlier?.nodes.includes(folder.id) === true ? await ownerOf(folder.path) : undefined;
    if (owner?.cluster !== cluster.topology.name) throw hasDataError(folder);
  }
  const run = { ...processIdentity(process.pid), command, nodes: nodes.map(({ id }) => id) };
  return { targets, kept, marker: kept.length === 0 ? run : { ...earlier, ...run } };
}
