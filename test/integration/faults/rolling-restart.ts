/** Restarts the nodes of a real cluster in turn under load. Each gets SIGTERM as soon as the previous one is ready. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ExecutionContext } from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { spawnNode, type NodeChild } from '../../../cluster/processes/node-child.js';
import { awaitReady } from '../../../cluster/processes/readiness.js';
import { runningNode } from '../../../cluster/processes/run-file.js';
import { stopProcess } from '../../../cluster/processes/signals.js';
import { folderOf, readClusterFile } from '../../../src/adapters/cluster-file/cluster-file.js';
import { until } from '../../until.js';
import { RestartLoad } from './restart-load.js';

const PAUSE_BETWEEN_CALLS_MS = 30;

/** @param callers - the number of concurrent puts, and of concurrent transactions */
export async function restartInTurn(t: ExecutionContext, restarts: number, callers: number): Promise<void> {
  const cluster = await startCluster({ nodes: 3 });
  const children = new Map<string, NodeChild>();
  t.teardown(async () => {
    await Promise.all([...children.values()].map(stopProcess));
    await cluster.stop();
  });
  const file = (await readClusterFile(cluster.file))!;
  const load = new RestartLoad(await cluster.connect(), callers, () => sleep(PAUSE_BETWEEN_CALLS_MS));
  t.teardown(() => load.stop());
  await until(() => load.hasBegun);
  for (let restart = 0; restart < restarts; restart += 1) {
    const node = file.topology.nodes[restart % 3]!;
    // `cluster.restart` would also wait for the links, and so hide a node that reports itself ready too early.
    t.true(await stopProcess(children.get(node.id) ?? runningNode(folderOf(file, node))!), 'the node was not killed');
    const child = spawnNode(file, node, { withParent: true });
    children.set(node.id, child);
    t.is(await awaitReady(child), undefined);
  }
  await load.stop();
  t.log(JSON.stringify(load.counts));
  t.deepEqual(load.failures, []);
}
