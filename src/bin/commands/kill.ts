import type { Command } from 'commander';
import { killAndWait } from '../../../cluster/processes/signals.js';
import type { ClusterOptions } from '../arguments.js';
import { addNodeOrZone, findNodes, forEachNode, notRunningResult } from '../cluster/node-or-zone.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';

export function setup(command: Command): void {
  addNodeOrZone(command)
    .addHelpText('after', example('kill n2', 'kill eu', 'kill n2 --json'))
    .action(commandAction(killNode));
}

export async function killNode(name: string, options: ClusterOptions, output: Output): Promise<void> {
  await forEachNode(await findNodes(name, options), output, async ({ id }, run) => {
    if (run === undefined) return notRunningResult(id);
    await killAndWait(run);
    return {
      document: { node: id, pid: run.pid, state: 'down', changed: true },
      line: `${id} killed (pid ${run.pid})`,
    };
  });
}
