import type { Command } from 'commander';
import { REPLICAS_MAX } from '../../../core/defaults.js';
import { addConnectionOptions, integerParser, type NodesOptions } from '../../arguments.js';
import { changeMembers } from '../../cluster/member-change.js';
import { example, commandAction } from '../../program.js';
import type { Output } from '../../terminal/output.js';
import { memberTable } from './members.js';

export function setup(command: Command): void {
  addConnectionOptions(command.argument('<number>', 'new number of replicas per key', integerParser(1, REPLICAS_MAX)))
    .addHelpText('after', example('replicas 5', 'replicas 3 --json'))
    .action(commandAction(changeReplicas));
}

async function changeReplicas(replicas: number, options: NodesOptions, output: Output): Promise<void> {
  const members = await changeMembers(`replicas ${replicas}`, { kind: 'replicas', replicas }, options, output);
  output.result(members, ...memberTable(members, output));
}
