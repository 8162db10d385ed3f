import type { Command } from 'commander';
import { awaitLinks } from '../../../cluster/processes/readiness.js';
import { stopProcess } from '../../../cluster/processes/signals.js';
import { WIRE_VERSION_MAX } from '../../core/wire-version.js';
import type { ClusterOptions } from '../arguments.js';
import { startLocalNode } from '../cluster/node-control.js';
import { addNodeOrZone, findNodes, forEachNode } from '../cluster/node-or-zone.js';
import { localNodeVersion } from '../node-process/node-version.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';

export function setup(command: Command): void {
  addNodeOrZone(command)
    .addHelpText('after', example('restart n2', 'restart eu', 'restart n2 --json'))
    .addHelpText('after', '\nThe node gets the FULCRUM_WIRE_VERSION of this command, or none if it is unset.')
    .action(commandAction(restartNode));
}

async function restartNode(name: string, options: ClusterOptions, output: Output): Promise<void> {
  // Refuse an invalid FULCRUM_WIRE_VERSION before any node is stopped.
  const { wireVersion } = localNodeVersion();
  const held = wireVersion < WIRE_VERSION_MAX ? `, held at wire version ${wireVersion}` : '';
  const selection = await findNodes(name, options);
  const { cluster } = selection;
  await forEachNode(selection, output, async (node, run) => {
    if (run !== undefined) await stopProcess(run);
    const pid = await startLocalNode(cluster, node);
    await awaitLinks(cluster.topology.nodes);
    return {
      document: { node: node.id, pid, state: 'up', changed: true, previousPid: run?.pid ?? null, wireVersion },
      line: `${node.id} ${run === undefined ? 'started' : 'restarted'} (pid ${pid})${held}`,
    };
  });
}
