import type { Command } from 'commander';
import { stopProcess } from '../../../cluster/processes/signals.js';
import type { ClusterOptions } from '../arguments.js';
import { addNodeOrZone, findNodes, forEachNode, notRunningResult } from '../cluster/node-or-zone.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';

export function setup(command: Command): void {
  addNodeOrZone(command)
    .addHelpText('after', example('stop n2', 'stop eu', 'stop n2 --json'))
    .action(commandAction(stopNode));
}

async function stopNode(name: string, options: ClusterOptions, output: Output): Promise<void> {
  await forEachNode(await findNodes(name, options), output, async ({ id }, run) => {
    if (run === undefined) return notRunningResult(id);
    const clean = await stopProcess(run);
    const how = clean ? 'stopped' : 'did not stop in time and was killed';
    return {
      document: { node: id, pid: run.pid, state: 'down', changed: true, clean },
      line: `${id} ${how} (pid ${run.pid})`,
    };
  });
}
