import type { Command } from 'commander';
import { killAndWait } from '../../../cluster/processes/signals.js';
import { addNode, type ClusterOptions } from '../arguments.js';
import { findNode, notRunning } from '../cluster/node-control.js';
import { example, perform } from '../program.js';
import type { Output } from '../terminal/output.js';

export function setup(command: Command): void {
  addNode(command).addHelpText('after', example('kill n2', 'kill n2 --json')).action(perform(killNode));
}

export async function killNode(id: string, options: ClusterOptions, output: Output): Promise<void> {
  const { run } = await findNode(id, options);
  if (run === undefined) return notRunning(id, output);
  await killAndWait(run);
  output.result({ node: id, pid: run.pid, state: 'down', changed: true }, `${id} killed (pid ${run.pid})`);
}
