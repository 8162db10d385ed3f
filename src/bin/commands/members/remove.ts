/** `fulcrum remove`: decommissions a node and waits for the rebalance. */
import type { Command } from 'commander';
import { latestReport } from '../../../client/admin/members.js';
import { addConnectionOptions, type NodesOptions } from '../../arguments.js';
import { withAdmin } from '../../cluster/with-connection.js';
import { recordChange } from '../../cluster/cluster-file-update.js';
import { changeMembers } from '../../cluster/member-change.js';
import { example, commandAction } from '../../program.js';
import type { Output } from '../../terminal/output.js';
import { memberTable } from './members.js';

const HELP_DETAILS = `
The node exits once its keys have moved; its data folder is kept. You can also
remove a node that is permanently down. Rebalancing continues if you press
Ctrl-C; repeat the command to see its progress.`;

export function setup(command: Command): void {
  addConnectionOptions(command.argument('<node>', 'node ID, such as n4'))
    .addHelpText('after', HELP_DETAILS)
    .addHelpText('after', example('remove n4', 'remove n4 --json'))
    .action(commandAction(remove));
}

async function remove(id: string, options: NodesOptions, output: Output): Promise<void> {
  const change = { kind: 'remove', node: id } as const;
  const before = await withAdmin(options, (admin) => admin.members());
  if (before.nodes.every((node) => node.id !== id)) {
    // An interrupted `remove` may have completed without updating the cluster file.
    const { members, replicas } = latestReport(await withAdmin(options, (admin) => admin.status()))!;
    await recordChange(change, { ...members, replicas }, options, output);
    output.result({ node: id, ...before }, `Node ${id} is not a member of the cluster`, ...memberTable(before, output));
    return;
  }
  const members = await changeMembers(`remove ${id}`, change, options, output);
  output.result({ node: id, ...members }, `${id} was removed from the cluster`, ...memberTable(members, output));
}
