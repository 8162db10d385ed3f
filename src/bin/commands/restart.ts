import type { Command } from 'commander';
import { awaitLinks } from '../../../cluster/processes/readiness.js';
import { stopProcess } from '../../../cluster/processes/signals.js';
import type { ClusterOptions } from '../arguments.js';
import { startLocalNode } from '../cluster/node-control.js';
import { addNodeOrZone, findNodes, forEachNode } from '../cluster/node-or-zone.js';
import { example, perform } from '../program.js';
import type { Output } from '../terminal/output.js';

export function setup(command: Command): void {
  addNodeOrZone(command)
    .addHelpText('after', example('restart n2', 'restart eu', 'restart n2 --json'))
    .action(perform(restartNode));
}

async function restartNode(name: string, options: ClusterOptions, output: Output): Promise<void> {
  const selection = await findNodes(name, options);
  const { cluster } = selection;
  await forEachNode(selection, output, async (node, run) => {
    if (run !== undefined) await stopProcess(run);
    const pid = await startLocalNode(cluster, node);
    await awaitLinks(cluster.topology.nodes);
    return {
      document: { node: node.id, pid, state: 'up', changed: true, previousPid: run?.pid ?? null },
      line: `${node.id} ${run === undefined ? 'started' : 'restarted'} (pid ${pid})`,
    };
  });
}
