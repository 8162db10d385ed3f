import type { Command } from 'commander';
import { awaitLinks } from '../../../cluster/processes/readiness.js';
import { stopProcess } from '../../../cluster/processes/signals.js';
import { addNode, type ClusterOptions } from '../arguments.js';
import { findNode, startLocalNode } from '../cluster/node-control.js';
import { example, perform } from '../program.js';
import type { Output } from '../terminal/output.js';

export function setup(command: Command): void {
  addNode(command).addHelpText('after', example('restart n2', 'restart n2 --json')).action(perform(restartNode));
}

async function restartNode(id: string, options: ClusterOptions, output: Output): Promise<void> {
  const { cluster, node, run } = await findNode(id, options);
  if (run !== undefined) await stopProcess(run);
  const pid = await startLocalNode(cluster, node);
  await awaitLinks(cluster.topology.nodes);
  output.result(
    { node: id, pid, state: 'up', changed: true, previousPid: run?.pid ?? null },
    `${id} ${run === undefined ? 'started' : 'restarted'} (pid ${pid})`,
  );
}
