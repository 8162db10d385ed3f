import type { Command } from 'commander';
import { addNodes, type NodesOptions } from '../../arguments.js';
import { withAdmin } from '../../cluster/connected.js';
import { changeMembers, recordChange } from '../../cluster/member-change.js';
import { example, perform } from '../../program.js';
import type { Output } from '../../terminal/output.js';
import { memberTable } from './members.js';

const LATER = `
Its keys move to the others first; then it ends by itself, and its folder stays. A node that is dead for good can be removed
as well. Ctrl-C ends the waiting, not the change: the same command follows it again.`;

export function setup(command: Command): void {
  addNodes(command.argument('<node>', 'its name, such as n4'))
    .addHelpText('after', LATER)
    .addHelpText('after', example('remove n4', 'remove n4 --json'))
    .action(perform(remove));
}

async function remove(id: string, options: NodesOptions, output: Output): Promise<void> {
  const change = { kind: 'remove', node: id } as const;
  const before = await withAdmin(options, (admin) => admin.members());
  if (before.nodes.every((node) => node.id !== id)) {
    // The node may have left while nobody waited.
    await recordChange(change, before, options);
    output.result({ node: id, ...before }, `There is no ${id} in the cluster`, ...memberTable(before, output));
    return;
  }
  const members = await changeMembers(`remove ${id}`, change, options);
  output.result({ node: id, ...members }, `${id} keeps no keys any more`, ...memberTable(members, output));
}
