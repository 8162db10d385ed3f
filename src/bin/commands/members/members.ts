import type { Command } from 'commander';
import { WIRE_VERSION_MIN } from '../../../core/wire-version.js';
import type { Member, Members } from '../../../index.js';
import { addConnectionOptions, type NodesOptions } from '../../arguments.js';
import { printLossPreview } from '../../cluster/data-loss-preview.js';
import { withAdmin } from '../../cluster/with-connection.js';
import { example, commandAction } from '../../program.js';
import type { Output, Style } from '../../terminal/output.js';
import { textTable } from '../../terminal/text-table.js';
import { zoneLines } from '../../terminal/zone-lines.js';
import { latestReport } from '../../../client/admin/members.js';

interface MembersOptions extends NodesOptions {
  /** Comma-separated IDs of the nodes whose data is declared lost, or `true` to only preview the loss. */
  readonly acceptLoss?: string | true;
}

const ACCEPT_LOSS_HELP = `
Use --accept-loss only if a majority of some keys' replicas are permanently lost.
Run it without node IDs first to see which data you would lose.`;

export function setup(command: Command): void {
  addConnectionOptions(command)
    .option(
      '--accept-loss [nodes]',
      "declare these nodes' data permanently lost (may lose acknowledged writes); omit the IDs for a dry run",
    )
    .addHelpText('after', ACCEPT_LOSS_HELP)
    .addHelpText('after', example('members', 'members --accept-loss', 'members --accept-loss n2,n3'))
    .action(commandAction(members));
}

async function members({ acceptLoss, ...options }: MembersOptions, output: Output): Promise<void> {
  if (typeof acceptLoss === 'string') return acceptDataLoss(acceptLoss.split(','), options, output);
  await withAdmin(options, async (admin) => {
    const known = await admin.members();
    if (acceptLoss) printLossPreview(known, latestReport(await admin.status())!.members, output);
    else output.result(known, ...memberTable(known, output));
  });
}

async function acceptDataLoss(lost: readonly string[], options: NodesOptions, output: Output): Promise<void> {
  const known = await withAdmin(options, (admin) => admin.changeMembers({ kind: 'accept-loss', lost }));
  const text = `The loss of ${lost.join(', ')} is accepted: the cluster continues with the remaining nodes' data`;
  output.result({ accepted: true, lost, ...known }, text, ...memberTable(known, output));
}

/** Formats the membership table, with the status of any rebalance or rolling upgrade. */
export function memberTable({ nodes, replicas, wanted, wireVersion, zones }: Members, { style }: Output): string[] {
  const rows = nodes.map((node) => [
    node.id,
    ...(zones ? [node.zone ?? '-'] : []),
    stateCell(node, style),
    `${Math.round(node.share * 100)} %`,
    node.address,
    releaseCell(node),
    node.reason,
  ]);
  const going =
    wanted === null ? [] : [`rebalancing to ${wanted.nodes.join(', ')}, ${formatReplicaCount(wanted.replicas)}`];
  const highest = Math.max(...nodes.map((node) => node.wireVersion));
  // Nodes also report the minimum version for a peer that they have not heard from, which says nothing about its release.
  const hasOlderNode =
    wireVersion < highest &&
    (wireVersion > WIRE_VERSION_MIN || nodes.some((node) => node.wireVersion > 0 && node.wireVersion < highest));
  const held = hasOlderNode ? [`wire version ${wireVersion} is used until every node supports version ${highest}`] : [];
  return [
    formatReplicaCount(replicas),
    textTable(['node', ...(zones ? ['zone'] : []), 'state', 'keys', 'gRPC', 'release', ''], rows, style),
    ...zoneLines(zones, style),
    ...going,
    ...held,
  ];
}

function releaseCell({ release, wireVersion }: Member): string {
  if (wireVersion > 0) return release;
  return release === '' ? 'unknown' : `${release} (last seen)`;
}

function formatReplicaCount(replicas: number): string {
  return `${replicas} ${replicas === 1 ? 'replica' : 'replicas'} of each key`;
}

function stateCell({ state }: Member, style: Style): string {
  if (state === 'voting') return style.good(state);
  return state === 'down' ? style.bad(state) : style.warning(state);
}
