/** `fulcrum zones`: shows the cluster's zones, or assigns nodes to zones and waits for the rebalance. */
import type { Command } from 'commander';
import { zonesIn } from '../../../core/cluster-file/topology.js';
import { invalidArgument } from '../../../core/errors.js';
import { zoneOf, type Zones } from '../../../core/placement/zones.js';
import { addConnectionOptions, type NodesOptions } from '../../arguments.js';
import { isStartedFromFile } from '../../cluster/cluster-file-update.js';
import { locateCluster, usesClusterFile } from '../../cluster/locate-cluster.js';
import { changeMembers } from '../../cluster/member-change.js';
import { withAdmin } from '../../cluster/with-connection.js';
import { example, commandAction } from '../../program.js';
import type { Output } from '../../terminal/output.js';
import { memberTable } from './members.js';

interface ZonesOptions extends NodesOptions {
  readonly apply?: boolean;
}

const HELP_DETAILS = `
The first assignment must name every node, and cannot be undone. Keys move
while the cluster serves requests, and continue to move if you press Ctrl-C.`;

export function setup(command: Command): void {
  addConnectionOptions(command.argument('[assignments...]', 'NODE=ZONE, or NODE,NODE=ZONE (default: show the zones)'))
    .option('--apply', 'assign the zones that the cluster file names')
    .addHelpText('after', HELP_DETAILS)
    .addHelpText('after', example('zones', 'zones n1=eu n2=us n3=ap', 'zones --apply'))
    .action(commandAction(zones));
}

async function zones(assignments: readonly string[], options: ZonesOptions, output: Output): Promise<void> {
  const wanted = await requestedZones(assignments, options);
  const members =
    wanted === undefined
      ? await withAdmin(options, (admin) => admin.members())
      : await changeMembers('zones', { kind: 'zones', zones: wanted }, options, output);
  output.result(members, ...memberTable(members, output));
  if ((members.zones ?? members.wanted?.zones) !== undefined) return;
  const template = members.nodes.map(({ id }) => `${id}=ZONE`).join(' ');
  output.note(`The cluster has no zones. Assign them with: npx fulcrum zones ${template}`);
}

/** Returns the zones to assign, or undefined if the command only shows them. */
async function requestedZones(assignments: readonly string[], options: ZonesOptions): Promise<Zones | undefined> {
  if (options.apply === true) {
    if (assignments.length > 0) throw invalidArgument('Use either assignments or --apply. Nothing was changed.');
    const { file, topology } = await locateCluster(options);
    const listed = zonesIn(topology);
    if (listed !== undefined) return listed;
    throw invalidArgument(`${file} names no zones. Nothing was changed. Add "zone" to each node.`);
  }
  if (assignments.length === 0) return undefined;
  const wanted = parseAssignments(assignments);
  // A local cluster's file is updated afterwards, and is valid only if all its nodes have a zone.
  const cluster = usesClusterFile(options) ? await locateCluster(options) : undefined;
  const listed = cluster !== undefined && isStartedFromFile(cluster) ? cluster.topology.nodes : [];
  const missing = listed.filter(({ id, zone }) => (zoneOf(wanted, id) ?? zone) === undefined).map(({ id }) => id);
  if (missing.length === 0) return wanted;
  throw invalidArgument(`Every node needs a zone. Nothing was changed. Also name one for ${missing.join(', ')}.`);
}

function parseAssignments(assignments: readonly string[]): Zones {
  const parsed = new Map<string, string>();
  for (const text of assignments) {
    const [, nodes, zone] = /^([^=]+)=([^=]+)$/.exec(text) ?? [];
    if (nodes === undefined || zone === undefined)
      throw invalidArgument(`${JSON.stringify(text)} is not an assignment such as n1=eu. Nothing was changed.`);
    for (const node of nodes.split(',')) {
      if (parsed.has(node)) throw invalidArgument(`${node} is assigned twice. Nothing was changed.`);
      parsed.set(node, zone);
    }
  }
  return Object.fromEntries(parsed);
}
