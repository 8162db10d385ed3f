/** Runs a command on one local node, or on all nodes of a zone at the same time. */
import type { Command } from 'commander';
import { allFinished, selectNodes } from '../../../cluster/node-selection.js';
import type { RunFile } from '../../../cluster/processes/run-file.js';
import type { ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import type { NodeTopology } from '../../core/cluster-file/topology.js';
import { invalidArgument } from '../../core/errors.js';
import { addClusterOptions, type ClusterOptions } from '../arguments.js';
import type { Output } from '../terminal/output.js';
import { locateCluster } from './locate-cluster.js';
import { nodesOnThisMachine, processOfNode } from './this-machine.js';

interface NodeSelection {
  readonly cluster: ClusterFile;
  /** The zone, if the command named one. */
  readonly zone: string | undefined;
  readonly nodes: readonly { readonly node: NodeTopology; readonly run: RunFile | undefined }[];
}

/** A command's result for one node: the --json document and the line of text. */
interface NodeResult {
  readonly document: object;
  readonly line: string;
}

/** Adds the `<node>` argument, which may also be a zone, and the cluster options. */
export function addNodeOrZone(command: Command): Command {
  return addClusterOptions(command.argument('<node>', 'node ID, such as n2, or a zone for all of its nodes'));
}

/** Finds the processes of a node or zone. Throws INVALID_ARGUMENT if the name is neither. */
export async function findNodes(name: string, options: ClusterOptions): Promise<NodeSelection> {
  const cluster = await locateCluster(options);
  const selected = await nodesOnThisMachine(cluster, selectNodes(cluster.topology.nodes, name));
  const nodes = selected.map((node) => ({ node, run: processOfNode(cluster, node) }));
  return { cluster, zone: selected[0]!.id === name ? undefined : name, nodes };
}

/** Like {@link findNodes}, but also throws INVALID_ARGUMENT if none of the nodes is running. */
export async function findRunningNodes(name: string, options: ClusterOptions): Promise<NodeSelection> {
  const selection = await findNodes(name, options);
  if (selection.nodes.some(({ run }) => run !== undefined)) return selection;
  const kind = selection.zone === undefined ? 'Node' : 'Zone';
  throw invalidArgument(`${kind} ${name} is not running. Start it with: npx fulcrum restart ${name}`);
}

/** Acts on each selected node and prints the results. The document of a zone is `{ zone, nodes }`. */
export async function forEachNode(
  { zone, nodes }: NodeSelection,
  output: Output,
  act: (node: NodeTopology, run: RunFile | undefined) => Promise<NodeResult>,
): Promise<void> {
  const results = await allFinished(nodes.map(({ node, run }) => act(node, run)));
  const documents = results.map(({ document }) => document);
  output.result(zone === undefined ? documents[0] : { zone, nodes: documents }, ...results.map(({ line }) => line));
}

export function notRunningResult(id: string): NodeResult {
  return { document: { node: id, pid: null, state: 'down', changed: false }, line: `${id} is not running` };
}
