/** Applies a membership change, waits for the rebalance and updates the cluster file. */
import { updateNetwork } from '../../../chaos/chaos-file.js';
import { topologyAfter } from '../../../cluster/planned-topology.js';
import { writeClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import type { MemberChange, Members } from '../../index.js';
import type { NodesOptions } from '../arguments.js';
import { startProgress } from '../terminal/progress.js';
import { createWaitReporter } from '../terminal/wait-notice.js';
import { withAdmin } from './with-connection.js';
import { usesClusterFile, locateCluster } from './locate-cluster.js';

/** Applies a membership change and resolves when rebalancing is complete. `title` labels the progress bar. */
export async function changeMembers(title: string, change: MemberChange, options: NodesOptions): Promise<Members> {
  const progress = startProgress(title, 100, '%');
  const onProgress = (done: number): void => progress.update(Math.floor(done * 100));
  const members = await withAdmin(options, (admin) =>
    admin.changeMembers(change, { onProgress, onWaiting: createWaitReporter() }),
  ).finally(() => progress.stop());
  await recordChange(change, members, options);
  return members;
}

/** Records a completed membership change in the cluster file, if the command used one. */
export async function recordChange(change: MemberChange, { replicas }: Members, options: NodesOptions): Promise<void> {
  if (!usesClusterFile(options)) return;
  const { file, topology } = await locateCluster(options);
  const cluster = await writeClusterFile(file, topologyAfter(topology, change, replicas));
  // The simulated latency of a local cluster depends on each node's zone.
  if (change.kind === 'zones') await updateNetwork(cluster);
}
