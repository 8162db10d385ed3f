/** Starts node processes and waits until they are ready. If one fails, the others are killed. */
import { awaitLinks, awaitReady, readinessAt, type StartProblem } from './readiness.js';
import { type ClusterFile, folderOf } from '../../src/adapters/cluster-file/cluster-file.js';
import { NODE_EXIT } from './node-exit.js';
import { spawnNode, type NodeChild, type SpawnOptions } from './node-child.js';
import { killAndWait } from './signals.js';
import { permanentRefusal, type FulcrumError } from '../../src/core/errors.js';
import type { NodeTopology } from '../../src/core/cluster-file/topology.js';
import { runningNode } from './run-file.js';

/** Maximum startup attempts after port conflicts. Another program may take a free port before the node binds it. */
export const PORT_ATTEMPTS = 5;

interface StartOptions extends SpawnOptions {
  /** Called for each node process as soon as it is spawned, before the node is ready. */
  readonly spawned?: ((child: NodeChild) => void) | undefined;
}

export interface StartedCluster {
  readonly cluster: ClusterFile;
  readonly children: readonly NodeChild[];
}

/**
 * Starts every node in the cluster file that `write` creates, and waits until they are connected. After a port
 * conflict, calls `write` again to choose new ports. Throws UNAVAILABLE with the end of the failed node's log.
 */
export async function startAll(write: () => Promise<ClusterFile>, options: StartOptions): Promise<StartedCluster> {
  for (let attempt = 1; ; attempt += 1) {
    const cluster = await write();
    const started = await startNodes(cluster, options, cluster.topology.nodes);
    if (started.problem === undefined) return { cluster, children: started.children };
    const clash = started.problem.exit?.code === NODE_EXIT.portTaken;
    if (!clash || attempt === PORT_ATTEMPTS) throw startupError(started.problem.message);
  }
}

/** Starts the nodes that are down as detached processes and waits for them. Throws UNAVAILABLE if one fails. */
export async function startMissing(cluster: ClusterFile): Promise<void> {
  const missing = cluster.topology.nodes.filter((node) => runningNode(folderOf(cluster, node)) === undefined);
  if (missing.length === 0) return;
  const { problem } = await startNodes(cluster, { withParent: false }, missing);
  if (problem !== undefined) throw startupError(problem.message);
}

export function startupError(message: string): FulcrumError {
  return permanentRefusal('UNAVAILABLE', message);
}

interface StartNodesResult {
  readonly children: readonly NodeChild[];
  /** The first startup failure. If set, all children have been killed. */
  readonly problem?: StartProblem | undefined;
}

async function startNodes(
  cluster: ClusterFile,
  options: StartOptions,
  nodes: readonly NodeTopology[],
): Promise<StartNodesResult> {
  const children: NodeChild[] = [];
  try {
    for (const node of nodes) {
      const child = spawnNode(cluster, node, options);
      children.push(child);
      options.spawned?.(child);
    }
  } catch (error) {
    // Spawning failed, usually on an unwritable folder. Kill the nodes that were already started.
    await Promise.all(children.map(killAndWait));
    throw error;
  }
  const first = await firstProblem(children);
  const problem = first && (await withStartingNodes(first, cluster.topology.nodes));
  if (problem === undefined) await awaitLinks(cluster.topology.nodes);
  else await Promise.all(children.map(killAndWait));
  return { children, problem };
}

/** Resolves as soon as one node has failed, or with undefined once all are ready. */
async function firstProblem(children: readonly NodeChild[]): Promise<StartProblem | undefined> {
  return new Promise((resolve, reject) => {
    let waiting = children.length;
    const end = (problem: StartProblem | undefined): void => {
      waiting -= 1;
      if (problem !== undefined || waiting === 0) resolve(problem);
    };
    for (const child of children) awaitReady(child).then(end, reject);
  });
}

/**
 * Extends a startup timeout's message with the status of the other nodes that are still opening their stores. The node
 * that timed out may have been waiting for them.
 */
export async function withStartingNodes(
  problem: StartProblem,
  nodes: readonly { readonly id: string; readonly http: string }[],
): Promise<StartProblem> {
  if (problem.exit !== undefined) return problem;
  const answers = await Promise.all(nodes.map(({ http }) => readinessAt(http)));
  const reasons = answers.flatMap((one, index) =>
    one?.node === nodes[index]!.id && one.startup !== undefined && !problem.message.startsWith(`Node ${one.node} `)
      ? [`Node ${one.node} is not ready either: ${one.reason}`]
      : [],
  );
  return { ...problem, message: [problem.message, ...reasons].join('\n') };
}
