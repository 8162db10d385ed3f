/** `fulcrum add`: adds a node and waits for the rebalance. */
import type { Command } from 'commander';
import { readChaosFile, updateNetwork } from '../../../../chaos/chaos-file.js';
import { isLocal, LOOPBACK, nextId, withNewNode } from '../../../../cluster/planned-topology.js';
import { portsForNewNode } from '../../../../cluster/processes/ports.js';
import { runningNode } from '../../../../cluster/processes/run-file.js';
import { stopProcess } from '../../../../cluster/processes/signals.js';
import { withNodesBehindProxies, withWellKnownPorts } from '../../../../cluster/proxy-ports.js';
import { folderOf, writeClusterFile, type ClusterFile } from '../../../adapters/cluster-file/cluster-file.js';
import { memberAddress, nodeNamed, type NodeTopology } from '../../../core/cluster-file/topology.js';
import { invalidArgument } from '../../../core/errors.js';
import { addCluster, type ClusterOptions } from '../../arguments.js';
import { locateCluster } from '../../cluster/locate-cluster.js';
import { changeMembers } from '../../cluster/member-change.js';
import { startLocalNode } from '../../cluster/node-control.js';
import { example, perform } from '../../program.js';
import type { Output } from '../../terminal/output.js';
import { memberTable } from './members.js';

const HELP_DETAILS = `
Rebalancing continues if you press Ctrl-C. To see its progress again, repeat the
command with the node's ID.`;

export function setup(command: Command): void {
  addCluster(command.argument('[node]', 'ID of the new node (default: the next in sequence, such as n4)'))
    .addHelpText('after', HELP_DETAILS)
    .addHelpText('after', example('add', 'add n4 --json'))
    .action(perform(add));
}

async function add(id: string | undefined, options: ClusterOptions, output: Output): Promise<void> {
  const before = await locateCluster(options);
  const node = isLocal(before.topology) ? await started(before, id) : startedElsewhere(before, id);
  const change = { kind: 'add', node: node.id, at: memberAddress(node) } as const;
  // Pass the cluster file explicitly, because FULCRUM_URL may point at a different cluster.
  const members = await changeMembers(`add ${node.id}`, change, { ...options, cluster: before.file });
  output.result({ node: node.id, ...members }, `${node.id} joined the cluster`, ...memberTable(members, output));
}

async function started(before: ClusterFile, id: string | undefined): Promise<NodeTopology> {
  const { cluster, node } = await planned(before, id);
  if (runningNode(folderOf(cluster, node)) === undefined) await startLocalNode(cluster, node, 'listening');
  return node;
}

/** Returns a remote node's entry in the cluster file. Throws INVALID_ARGUMENT if there is none. */
function startedElsewhere({ file, topology }: ClusterFile, id: string | undefined): NodeTopology {
  const known = topology.nodes.find((node) => node.id === id);
  if (known !== undefined) return known;
  const name = id ?? nextId(topology);
  const [{ address } = { address: 'HOST:PORT' }] = topology.nodes;
  throw invalidArgument(
    `Cluster ${topology.name} spans several machines. On the new machine, run: ` +
      `npx fulcrum node --join ${address} --id ${name}. Or add the node to ${file}, start it and repeat this command.`,
  );
}

/** Returns the node's entry in the cluster file, adding one if necessary. */
async function planned(
  { file, topology }: ClusterFile,
  id: string | undefined,
): Promise<{ readonly cluster: ClusterFile; readonly node: NodeTopology }> {
  const known = topology.nodes.find((node) => node.id === id);
  if (known !== undefined) return { cluster: { file, topology }, node: known };
  const grown = withNewNode(topology, await portsForNewNode(withWellKnownPorts(topology).nodes, LOOPBACK), id);
  // A previously removed node with this ID may still be running on its old ports. Stop it before reusing its folder.
  const removed = runningNode(folderOf({ file, topology }, grown.node));
  if (removed !== undefined) await stopProcess(removed);
  const proxies = readChaosFile({ file, topology });
  const placed = proxies === undefined ? grown.topology : await withNodesBehindProxies(grown.topology);
  const network = await updateNetwork({ file, topology: placed });
  const cluster = await writeClusterFile(file, network?.rewire(placed) ?? placed);
  return { cluster, node: nodeNamed(cluster.topology, grown.node.id) };
}
