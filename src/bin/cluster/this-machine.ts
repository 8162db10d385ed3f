/** Tells the nodes of this machine from the others, which may use the same path for their data folders. */
import { isFree } from '../../../cluster/processes/ports.js';
import { runningNode, type RunFile } from '../../../cluster/processes/run-file.js';
import { folderOf, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { ownerOf } from '../../adapters/disk/data-folder.js';
import { isLoopback } from '../../core/access/insecure-bind.js';
import { hostOf } from '../../core/cluster-file/address.js';
import type { NodeTopology } from '../../core/cluster-file/topology.js';
import { invalidArgument } from '../../core/errors.js';

export function processOfNode(cluster: ClusterFile, node: NodeTopology): RunFile | undefined {
  const run = runningNode(folderOf(cluster, node));
  return run?.node === node.id ? run : undefined;
}

/** Returns the nodes that have their data folder or their address here. Throws INVALID_ARGUMENT if none has. */
export async function nodesOnThisMachine(
  cluster: ClusterFile,
  nodes: readonly NodeTopology[],
): Promise<NodeTopology[]> {
  const found = await Promise.all(nodes.map((node) => isOnThisMachine(cluster, node)));
  if (found.includes(true)) return nodes.filter((_, index) => found[index]);
  const where = nodes.map(({ id, address }) => `${id} is on ${hostOf(address)}`).join(', ');
  throw invalidArgument(`This command acts only on this machine, but ${where}. Nothing was changed. Run it there.`);
}

async function isOnThisMachine(cluster: ClusterFile, node: NodeTopology): Promise<boolean> {
  const host = hostOf(node.address);
  if (isLoopback(host) || (await ownerOf(folderOf(cluster, node)))?.node === node.id) return true;
  return isFree(0, host);
}
