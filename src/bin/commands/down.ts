import type { Command } from 'commander';
import { cleanUpProxies } from '../../../chaos/chaos-file.js';
import { isLocal } from '../../../cluster/planned-topology.js';
import { runningSupervisor } from '../../../cluster/processes/run-file.js';
import { stopProcess } from '../../../cluster/processes/signals.js';
import { addClusterOptions, type ClusterOptions } from '../arguments.js';
import { locateCluster } from '../cluster/locate-cluster.js';
import { processOfNode } from '../cluster/this-machine.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';

export function setup(command: Command): void {
  addClusterOptions(command)
    .addHelpText('after', example('down', 'down --cluster /srv/fulcrum/cluster.json --json'))
    .action(commandAction(down));
}

/** Stops the foreground supervisor, if any, and then the remaining nodes and proxies. */
async function down(options: ClusterOptions, output: Output): Promise<void> {
  const cluster = await locateCluster(options);
  const { name, nodes } = cluster.topology;
  const running = nodes.filter((node) => processOfNode(cluster, node) !== undefined).map((node) => node.id);
  const supervisor = runningSupervisor(cluster);
  const killed: string[] = [];
  if (supervisor !== undefined) await stopProcess(supervisor);
  await Promise.all(
    nodes.map(async (node) => {
      const run = processOfNode(cluster, node);
      if (run !== undefined && !(await stopProcess(run))) killed.push(node.id);
    }),
  );
  await cleanUpProxies(cluster);
  output.result({ name, stopped: running, killed }, describe(name, running, killed));
  if (!isLocal(cluster.topology)) output.warning('This command does not stop the nodes on other machines.');
}

function describe(name: string, stopped: readonly string[], killed: readonly string[]): string {
  if (stopped.length === 0) return `Cluster ${name} was not running`;
  const hard = killed.length === 0 ? '' : `; ${killed.join(', ')} did not stop in time and had to be killed`;
  return `Cluster ${name} stopped (${stopped.join(', ')})${hard}. The data is kept.`;
}
