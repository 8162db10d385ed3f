import { rename } from 'node:fs/promises';
import type { Command } from 'commander';
import { endNow } from '../../../../cluster/processes/signals.js';
import { addNode, type ClusterOptions } from '../../arguments.js';
import { withAdmin } from '../../cluster/connected.js';
import { awaitNode, findNode, startAgain } from '../../cluster/node-control.js';
import { folderOf } from '../../../adapters/cluster-file/cluster-file.js';
import { example, perform } from '../../program.js';
import type { Output } from '../../terminal/output.js';
import { startProgress } from '../../terminal/progress.js';

const LATER = `
The node is ended, and started again with an empty folder under its name: it learns from the others what it has to know, and
then takes part again. What was in its folder lies beside it. On a machine of its own, start the node with an empty folder.
Refused where some keys have no majority without the node. Ctrl-C ends the waiting: the same command follows it again.`;

export function setup(command: Command): void {
  addNode(command).addHelpText('after', LATER).addHelpText('after', example('replace n3')).action(perform(replace));
}

async function replace(id: string, options: ClusterOptions, output: Output): Promise<void> {
  const { cluster, node, run } = await findNode(id, options);
  // The node belongs to the cluster of the file, whichever one FULCRUM_URL names.
  const { nodes } = await withAdmin({ cluster: cluster.file }, async (admin) => {
    await admin.checkReplaceable(id);
    return admin.members();
  });
  const isLearning = nodes.find((one) => one.id === id)?.state === 'learning';
  let aside: string | null = null;
  if (isLearning) output.note(`${id} learns already, and goes on with that`);
  else {
    if (run !== undefined) await endNow(run);
    aside = await putAside(folderOf(cluster, node));
    await startAgain(cluster, node, 'listening');
  }
  const progress = startProgress(`replace ${id}`, 100, '%');
  const onLearnt = (share: number): void => progress.update(Math.floor(share * 100));
  const pid = await awaitNode(cluster, node, 'ready', onLearnt).finally(() => progress.stop());
  output.result(
    { node: id, pid, aside },
    `${id} has learnt from the others what it has to know, and takes part again (pid ${pid})`,
    ...(aside === null ? [] : [`Its folder before is ${aside}`]),
  );
}

/** Resolves with where the folder is now; null: there was none. Throws where it cannot be moved, as a mount point cannot. */
async function putAside(folder: string): Promise<string | null> {
  const aside = `${folder}.before-${new Date().toISOString().replaceAll(/[:.]/g, '-')}`;
  try {
    await rename(folder, aside);
    return aside;
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === 'ENOENT') return null;
    const message = `${folder} cannot be put aside (${code}). Its node is down, with the data it had: empty the folder, and restart it.`;
    throw new Error(message, { cause });
  }
}
