/** Finds a local node's process through its pid file, starts the node, and waits for it to become ready. */
import { NODE_PROGRAM, spawnNode } from '../../../cluster/processes/node-child.js';
import {
  awaitReady,
  progressOf,
  hasReached,
  readinessAt,
  START_TIMEOUT_MS,
  withLogTail,
  type StartupStage,
} from '../../../cluster/processes/readiness.js';
import { requestRestart, takeRestartFailure, type RestartRequest } from '../../../cluster/processes/restart-request.js';
import { runningNode, runningSupervisor, type RunFile } from '../../../cluster/processes/run-file.js';
import { waitFor } from '../../../cluster/processes/wait.js';
import { folderOf, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { nodeNamed, type NodeTopology } from '../../core/cluster-file/topology.js';
import { retryableRefusal } from '../../core/errors.js';
import type { ClusterOptions } from '../arguments.js';
import { createWaitReporter } from '../terminal/wait-notice.js';
import { locateCluster } from './locate-cluster.js';
import { nodesOnThisMachine, processOfNode } from './this-machine.js';

interface LocalNode {
  readonly cluster: ClusterFile;
  readonly node: NodeTopology;
  readonly run: RunFile | undefined;
}

export async function findNode(id: string, options: ClusterOptions): Promise<LocalNode> {
  const cluster = await locateCluster(options);
  const node = nodeNamed(cluster.topology, id);
  await nodesOnThisMachine(cluster, [node]);
  return { cluster, node, run: processOfNode(cluster, node) };
}

/**
 * Starts a node and returns its pid once it reaches the `until` state. If a foreground `fulcrum up` is running, that
 * process spawns the node, so that the node ends with it. Either way, the node runs this installation's release and, by
 * default, gets this process's FULCRUM_WIRE_VERSION.
 */
export async function startLocalNode(
  cluster: ClusterFile,
  node: NodeTopology,
  until: StartupStage = 'ready',
  request: RestartRequest = { wireVersion: process.env['FULCRUM_WIRE_VERSION'] ?? '' },
): Promise<number> {
  const supervisor = runningSupervisor(cluster);
  // Spawn the node directly unless a `fulcrum up` of this installation is running. Another installation's would
  // start its own release, but still stops this node on Ctrl-C.
  if (supervisor?.nodeProgram !== NODE_PROGRAM) {
    const child = spawnNode(cluster, node, { ...request, withParent: false });
    const problem = await awaitReady(child, START_TIMEOUT_MS, until, notReadyNotice(node));
    if (problem !== undefined) throw retryableRefusal('UNAVAILABLE', problem.message);
    return child.pid;
  }
  await requestRestart(supervisor, folderOf(cluster, node), request);
  return awaitNode(cluster, node, until);
}

/** Returns a node's pid once the node reaches the `until` state. `onProgress` receives catch-up progress (0 to 1). */
export async function awaitNode(
  cluster: ClusterFile,
  node: NodeTopology,
  until: StartupStage,
  onProgress?: (share: number) => void,
): Promise<number> {
  const folder = folderOf(cluster, node);
  let progress = '';
  const onNotReady = notReadyNotice(node);
  const pid = await waitFor(
    async () => {
      const run = runningNode(folder);
      const failure = run === undefined ? await takeRestartFailure(folder) : undefined;
      if (failure !== undefined) throw retryableRefusal('UNAVAILABLE', failure);
      // A node has no run file while it opens its store, which can take minutes if it migrates the store.
      const said = await readinessAt(node.http);
      progress = progressOf(said);
      if (run === undefined) return undefined;
      onNotReady(said?.reason);
      if (said !== undefined) onProgress?.(said.learnt);
      return said?.pid === run.pid && hasReached(said, until) ? run.pid : undefined;
    },
    START_TIMEOUT_MS,
    () => progress,
  );
  if (pid !== undefined) return pid;
  throw retryableRefusal(
    'UNAVAILABLE',
    withLogTail(`Node ${node.id} was not ready within ${START_TIMEOUT_MS} ms.`, folder),
  );
}

function notReadyNotice({ id }: NodeTopology): (reason: string | undefined) => void {
  const notice = createWaitReporter();
  return (reason) => notice(reason ? `Waiting for ${id}: ${reason}.` : '');
}
