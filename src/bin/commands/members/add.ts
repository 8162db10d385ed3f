/** `fulcrum add`: adds a node and waits for the rebalance. */
import type { Command } from 'commander';
import { readChaosFile, updateNetwork } from '../../../../chaos/chaos-file.js';
import { isLocal, LOOPBACK, nextId, withNewNode } from '../../../../cluster/planned-topology.js';
import { portsForNewNode } from '../../../../cluster/processes/ports.js';
import { runningNode } from '../../../../cluster/processes/run-file.js';
import { stopProcess } from '../../../../cluster/processes/signals.js';
import { withNodesBehindProxies, withWellKnownPorts } from '../../../../cluster/proxy-ports.js';
import { folderOf, writeClusterFile, type ClusterFile } from '../../../adapters/cluster-file/cluster-file.js';
import { toAddNodeChange, nodeNamed, zonesIn, type NodeTopology } from '../../../core/cluster-file/topology.js';
import { invalidArgument } from '../../../core/errors.js';
import { addClusterTlsOptions, type ClusterOptions } from '../../arguments.js';
import { locateCluster, locateNodes } from '../../cluster/locate-cluster.js';
import { changeMembers } from '../../cluster/member-change.js';
import { startLocalNode } from '../../cluster/node-control.js';
import { example, commandAction } from '../../program.js';
import type { Output } from '../../terminal/output.js';
import { memberTable } from './members.js';

interface AddOptions extends ClusterOptions {
  readonly zone?: string | undefined;
}

const HELP_DETAILS = `
Rebalancing continues if you press Ctrl-C. To see its progress again, repeat the
command with the node's ID.`;

export function setup(command: Command): void {
  addClusterTlsOptions(command.argument('[node]', 'ID of the new node (default: the next in sequence, such as n4)'))
    .option('--zone <zone>', 'zone of the new node, if the cluster has zones (default: the smallest)')
    .addHelpText('after', HELP_DETAILS)
    .addHelpText('after', example('add', 'add n4 --json', 'add --zone eu'))
    .action(commandAction(add));
}

async function add(id: string | undefined, { zone, ...options }: AddOptions, output: Output): Promise<void> {
  const before = await locateCluster(options);
  refuseOtherZone(before, id, zone);
  // Report unusable TLS flags before a node is started.
  await locateNodes({ ...options, cluster: before.file });
  const node = isLocal(before.topology)
    ? await ensureLocalNodeRunning(before, id, zone)
    : requireRemoteNode(before, id, zone);
  // Pass the cluster file explicitly, because FULCRUM_URL may point at a different cluster.
  const members = await changeMembers(
    `add ${node.id}`,
    toAddNodeChange(node),
    { ...options, cluster: before.file },
    output,
  );
  output.result({ node: node.id, ...members }, `${node.id} joined the cluster`, ...memberTable(members, output));
}

function refuseOtherZone({ file, topology }: ClusterFile, id: string | undefined, zone: string | undefined): void {
  const known = topology.nodes.find((node) => node.id === id);
  if (known === undefined || zone === undefined || known.zone === zone) return;
  throw invalidArgument(
    `${file} already lists ${known.id}, but not in zone ${zone}. Nothing was changed. ` +
      `To move the node, run: npx fulcrum zones ${known.id}=${zone}`,
  );
}

async function ensureLocalNodeRunning(
  before: ClusterFile,
  id: string | undefined,
  zone: string | undefined,
): Promise<NodeTopology> {
  const { cluster, node } = await ensureNodeEntry(before, id, zone);
  if (runningNode(folderOf(cluster, node)) === undefined) await startLocalNode(cluster, node, 'listening');
  return node;
}

/** Returns a remote node's entry in the cluster file. Throws INVALID_ARGUMENT if there is none. */
function requireRemoteNode({ file, topology }: ClusterFile, id: string | undefined, zone = 'ZONE'): NodeTopology {
  const known = topology.nodes.find((node) => node.id === id);
  if (known !== undefined) return known;
  const name = id ?? nextId(topology);
  const [{ address } = { address: 'HOST:PORT' }] = topology.nodes;
  const flags = `--id ${name}${zonesIn(topology) === undefined ? '' : ` --zone ${zone}`}`;
  throw invalidArgument(
    `Cluster ${topology.name} spans several machines. On the new machine, run: ` +
      `npx fulcrum node --join ${address} ${flags}. Or add the node to ${file}, start it and repeat this command.`,
  );
}

/** Returns the node's entry in the cluster file, adding one if necessary. */
async function ensureNodeEntry(
  { file, topology }: ClusterFile,
  id: string | undefined,
  zone: string | undefined,
): Promise<{ readonly cluster: ClusterFile; readonly node: NodeTopology }> {
  const known = topology.nodes.find((node) => node.id === id);
  if (known !== undefined) return { cluster: { file, topology }, node: known };
  const grown = withNewNode(topology, await portsForNewNode(withWellKnownPorts(topology).nodes, LOOPBACK), id, zone);
  // A previously removed node with this ID may still be running on its old ports. Stop it before reusing its folder.
  const removed = runningNode(folderOf({ file, topology }, grown.node));
  if (removed !== undefined) await stopProcess(removed);
  const proxies = readChaosFile({ file, topology });
  const placed = proxies === undefined ? grown.topology : await withNodesBehindProxies(grown.topology);
  const network = await updateNetwork({ file, topology: placed });
  const cluster = await writeClusterFile(file, network?.rewire(placed) ?? placed);
  return { cluster, node: nodeNamed(cluster.topology, grown.node.id) };
}
