import { rename } from 'node:fs/promises';
import type { Command } from 'commander';
import { killAndWait } from '../../../../cluster/processes/signals.js';
import { addClusterTlsOptions, type ClusterOptions } from '../../arguments.js';
import { withAdmin } from '../../cluster/with-connection.js';
import { awaitNode, findNode, startLocalNode } from '../../cluster/node-control.js';
import { folderOf } from '../../../adapters/cluster-file/cluster-file.js';
import { example, commandAction } from '../../program.js';
import type { Output } from '../../terminal/output.js';
import { startProgress } from '../../terminal/progress.js';

const HELP_DETAILS = `
Kills the node, renames its data folder and restarts it empty. The node recovers
its data from the other replicas before it votes again. The command is refused
if some keys would have no majority without the node. Recovery continues if you
press Ctrl-C; repeat the command to see its progress.
For a node on another machine, start it there with an empty data folder.`;

export function setup(command: Command): void {
  addClusterTlsOptions(command.argument('<node>', 'node ID, such as n2'))
    .addHelpText('after', HELP_DETAILS)
    .addHelpText('after', example('replace n3'))
    .action(commandAction(replace));
}

async function replace(id: string, options: ClusterOptions, output: Output): Promise<void> {
  const { cluster, node, run } = await findNode(id, options);
  // Pass the cluster file explicitly, because FULCRUM_URL may point at a different cluster.
  const { nodes } = await withAdmin({ ...options, cluster: cluster.file }, async (admin) => {
    await admin.checkReplaceable(id);
    return admin.members();
  });
  const isLearning = nodes.find((one) => one.id === id)?.state === 'learning';
  let aside: string | null = null;
  if (isLearning) output.note(`${id} is already recovering its data; waiting for it to finish`);
  else {
    if (run !== undefined) await killAndWait(run);
    aside = await moveFolderAside(folderOf(cluster, node));
    await startLocalNode(cluster, node, 'listening');
  }
  const progress = startProgress(`replace ${id}`, 100, '%');
  const onProgress = (share: number): void => progress.update(Math.floor(share * 100));
  const pid = await awaitNode(cluster, node, 'ready', onProgress).finally(() => progress.stop());
  output.result(
    { node: id, pid, aside },
    `${id} recovered its data from the other replicas and is voting again (pid ${pid})`,
    ...(aside === null ? [] : [`Its old data folder was moved to ${aside}`]),
  );
}

/** Renames the folder and returns its new path, or null if it did not exist. Fails for a mount point. */
async function moveFolderAside(folder: string): Promise<string | null> {
  const aside = `${folder}.before-${new Date().toISOString().replaceAll(/[:.]/g, '-')}`;
  try {
    await rename(folder, aside);
    return aside;
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === 'ENOENT') return null;
    const message = `${folder} cannot be renamed (${code}). The node is stopped and its data is unchanged. Empty the folder and restart the node.`;
    throw new Error(message, { cause });
  }
}
