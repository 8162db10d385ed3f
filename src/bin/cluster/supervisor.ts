/** Supervises the nodes of a foreground `fulcrum up` and shuts them down on a stop signal. */
import { NODE_PROGRAM, spawnNode, type NodeChild } from '../../../cluster/processes/node-child.js';
import { describeExit, NODE_EXIT, type Exit } from '../../../cluster/processes/node-exit.js';
import { awaitReady, withLogTail } from '../../../cluster/processes/readiness.js';
import {
  reportRestartFailure,
  RESTART_SIGNAL,
  takeRestartRequest,
} from '../../../cluster/processes/restart-request.js';
import { runningNode, removeSupervisorFile, writeSupervisorFile } from '../../../cluster/processes/run-file.js';
import { killAndWait, stopProcess } from '../../../cluster/processes/signals.js';
import { folderOf, readClusterFile, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import type { NodeTopology } from '../../core/cluster-file/topology.js';
import { STOP_SIGNALS } from '../stop-signals.js';
import type { Output } from '../terminal/output.js';

/** Starts a cluster with `start` and runs until a stop signal. A second signal kills the nodes immediately. */
export async function supervise(
  output: Output,
  start: (supervisor: Supervisor) => Promise<ClusterFile>,
): Promise<void> {
  const supervisor = new Supervisor(output);
  const stopSignal = supervisor.listen();
  // If a signal interrupts startup, the result of `start` is ignored.
  const cluster = await Promise.race([start(supervisor), stopSignal]).catch((error: unknown) => {
    supervisor.ignoreSignals();
    throw error;
  });
  if (cluster !== undefined) {
    await supervisor.monitor(cluster);
    await stopSignal;
  }
  await supervisor.stop();
  supervisor.ignoreSignals();
}

class Supervisor {
  readonly #children = new Map<string, NodeChild>();
  /** The FULCRUM_WIRE_VERSION that was last requested for each node. */
  readonly #wireVersions = new Map<string, string>();
  readonly #beforeStopping: (() => Promise<void>)[] = [];
  #cluster: ClusterFile | undefined;
  #stopping = false;
  #onSignal = (): void => undefined;
  /** Keeps the event loop alive, because the child processes are unref'd. */
  readonly #keepAliveTimer = setInterval(() => undefined, 60_000);

  constructor(private readonly output: Output) {}

  /**
   * Resolves at the first shutdown signal, such as Ctrl-C. This process stays alive until {@link ignoreSignals} is
   * called.
   */
  listen(): Promise<undefined> {
    return new Promise((resolve) => {
      this.#onSignal = () => {
        if (this.#stopping) return void this.#killAll();
        this.#stopping = true;
        resolve(undefined);
      };
      for (const signal of STOP_SIGNALS) process.on(signal, this.#onSignal);
    });
  }

  ignoreSignals(): void {
    clearInterval(this.#keepAliveTimer);
    for (const signal of STOP_SIGNALS) process.off(signal, this.#onSignal);
  }

  /** Registers a callback to run before the nodes are stopped. */
  beforeStopping(run: () => Promise<void>): void {
    this.#beforeStopping.push(run);
  }

  /** Registers a spawned node process so that it is stopped at shutdown. Must be called for every node. */
  readonly spawned = (child: NodeChild): void => {
    this.#children.set(child.node.id, child);
  };

  /** Starts reporting node exits and accepting restart requests. Called once the nodes are ready. */
  async monitor(cluster: ClusterFile): Promise<void> {
    this.#cluster = cluster;
    for (const child of this.#children.values()) this.#watch(child);
    process.on(RESTART_SIGNAL, () => void this.#startRequestedNodes());
    await writeSupervisorFile(cluster, NODE_PROGRAM);
  }

  /** Stops every node of the cluster, including nodes started by other processes. */
  async stop(): Promise<void> {
    await Promise.all(this.#beforeStopping.map((run) => run()));
    const running = [...this.#children.values()].filter((child) => child.exit === undefined);
    this.output.note(`\nStopping ${running.map((child) => child.node.id).join(', ') || 'the cluster'} …`);
    const clean = await Promise.all(running.map(stopProcess));
    const cluster = await this.#currentClusterFile;
    if (cluster !== undefined) {
      await Promise.all(cluster.topology.nodes.map((node) => stopNodeInFolder(folderOf(cluster, node))));
      await removeSupervisorFile(cluster);
    }
    const hard = running.filter((_, i) => clean[i] === false).map((child) => child.node.id);
    if (hard.length > 0) this.output.note(`${hard.join(', ')} did not stop in time and had to be killed.`);
    this.output.note('Stopped. The data is kept; start again with: npx fulcrum up');
  }

  /** Rereads the cluster file, because the membership may have changed. */
  get #currentClusterFile(): Promise<ClusterFile | undefined> {
    const cluster = this.#cluster;
    return cluster === undefined
      ? Promise.resolve(cluster)
      : readClusterFile(cluster.file).then((now) => now ?? cluster);
  }

  async #killAll(): Promise<void> {
    await Promise.all([...this.#children.values()].map(killAndWait));
  }

  #watch(child: NodeChild): void {
    child.onExit((exit) => {
      if (this.#stopping || this.#children.get(child.node.id) !== child) return;
      this.output.note(this.#describeEnd(child, exit));
    });
  }

  #describeEnd(child: NodeChild, exit: Exit): string {
    const { id } = child.node;
    const said = `${id} (pid ${child.pid}) ${describeExit(exit)}`;
    if (exit.code === NODE_EXIT.removed) return `${said}.`;
    const next = `Start it again with: npx fulcrum restart ${id}`;
    if (exit.code === NODE_EXIT.stopped) return `${said}. ${next}`;
    return `${this.output.noteStyle.warning(withLogTail(`${said}; the other nodes keep running.`, child.folder))}\n${next}`;
  }

  async #startRequestedNodes(): Promise<void> {
    const cluster = (await this.#currentClusterFile)!;
    const starts: Promise<void>[] = [];
    for (const node of cluster.topology.nodes) {
      const asked = await takeRestartRequest(folderOf(cluster, node));
      if (asked?.wireVersion !== undefined) this.#wireVersions.set(node.id, asked.wireVersion);
      // Start the nodes concurrently: a node may need its peers to become ready.
      if (asked !== undefined && !this.#stopping) starts.push(this.#start(cluster, node));
    }
    await Promise.all(starts);
  }

  async #start(cluster: ClusterFile, node: NodeTopology): Promise<void> {
    const isKnown = this.#children.has(node.id);
    const child = spawnNode(cluster, node, { withParent: true, wireVersion: this.#wireVersions.get(node.id) });
    this.#children.set(node.id, child);
    const problem = await awaitReady(child);
    if (this.#stopping) return;
    if (problem === undefined)
      this.output.note(`${node.id} ${isKnown ? 'is back' : 'has started'} (pid ${child.pid}).`);
    else this.output.note(this.output.noteStyle.bad(problem.message));
    if (child.exit === undefined) this.#watch(child);
    // Report the failure to the command that requested the restart, which would otherwise wait until its timeout.
    else if (problem !== undefined) await reportRestartFailure(child.folder, problem.message).catch(() => undefined);
  }
}

async function stopNodeInFolder(folder: string): Promise<void> {
  const run = runningNode(folder);
  if (run !== undefined) await stopProcess(run);
}
