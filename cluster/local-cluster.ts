/** Controls a running cluster of node processes on loopback, from the process that started it. */
import { rm } from 'node:fs/promises';
import { invalidArgument } from '../src/core/errors.js';
import {
  connect,
  connectAdmin,
  type Admin,
  type ChangeMembersOptions,
  type ChangePolicyOptions,
  type Client,
  type ConflictLedger,
  type ConflictsOptions,
  type ConnectOptions,
  type MemberChange,
  type Zones,
  type Policy,
  type PolicyStep,
} from '../src/index.js';
import type { Credentials, Tls } from '../src/ports/tls.js';
import { awaitLinks, awaitReady, START_TIMEOUT_MS, type StartupStage } from './processes/readiness.js';
import { writeClusterFile, type ClusterFile } from '../src/adapters/cluster-file/cluster-file.js';
import { PORT_ATTEMPTS, startupError, type StartedCluster } from './processes/start-nodes.js';
import type { OrphanCleanup } from './processes/orphan-cleanup.js';
import { NODE_EXIT } from './processes/node-exit.js';
import { spawnNode, type NodeChild } from './processes/node-child.js';
import { pauseProcess, resumeProcess, killAndWait, stopProcess } from './processes/signals.js';
import { waitUntil } from './processes/wait.js';
import { randomFreePorts } from './processes/ports.js';
import { allFinished, selectNodes } from './node-selection.js';
import { nextId, topologyAfter, withNewNode } from './planned-topology.js';
import {
  clientAddress,
  toAddNodeChange,
  nodeNamed,
  type NodeTopology,
  type Topology,
} from '../src/core/cluster-file/topology.js';

/** How long a decommissioned node may take to finish its in-flight requests and exit. */
const LEAVE_TIMEOUT_MS = 10_000;

/** The addresses and process state of one node of a {@link LocalCluster}, at the time they were read. */
export interface ClusterNode {
  readonly id: string;
  /** The node's zone; absent in a cluster without zones. */
  readonly zone?: string | undefined;
  /** The host:port at which clients reach the node's gRPC server. */
  readonly address: string;
  /** The host:port that serves /healthz, /readyz and /metrics. */
  readonly http: string;
  /** ID of the node's process, or of its last process if the node is down. */
  readonly pid: number;
  /** Absolute path of the folder that holds the node's data and node.log. */
  readonly folder: string;
  readonly running: boolean;
}

/** Options of {@link LocalCluster.add}. */
export interface AddNodeOptions extends ChangeMembersOptions {
  /** The new node's zone, in a cluster with zones. Default: the zone with the fewest nodes. */
  readonly zone?: string | undefined;
}

/** The processes and resources of a started cluster. */
export interface LaunchedCluster extends StartedCluster {
  readonly cleanup: OrphanCleanup;
  /** Credentials that clients present to the nodes. */
  readonly credentials: Credentials;
}

/**
 * A running local cluster, returned by {@link startCluster}. Call {@link stop} when done, or use `await using`.
 *
 * @example
 * ```ts
 * await using cluster = await startCluster();
 * const id = await cluster.add(); // n4
 * await cluster.kill('n1');
 * await cluster.restart('n1');
 * await cluster.remove(id);
 * ```
 */
export class LocalCluster implements AsyncDisposable {
  /** Path of this cluster's cluster.json. Pass it to the `fulcrum` command as `--cluster`. */
  readonly file: string;
  #cluster: ClusterFile;
  readonly #cleanup: OrphanCleanup;
  /** Credentials that clients present to the nodes. */
  readonly credentials: Credentials;
  readonly #children: Map<string, NodeChild>;
  readonly #clients = new Set<Client>();
  /** Each node's latest startup. The next one waits for it, because two processes cannot share a data folder. */
  readonly #lastStartByNode = new Map<string, Promise<void>>();
  /** Removed nodes keep their folders, so a new node must not take one of their names. */
  readonly #removedNodes: NodeTopology[] = [];
  #lastClusterFileEdit: Promise<Topology> | undefined;
  #admin: Promise<Admin> | undefined;
  #stopped: Promise<void> | undefined;

  /** Use {@link startCluster} to create a cluster. */
  constructor({ cluster, children, cleanup, credentials }: LaunchedCluster) {
    this.file = cluster.file;
    this.#cluster = cluster;
    this.#cleanup = cleanup;
    this.credentials = credentials;
    this.#children = new Map(children.map((child) => [child.node.id, child]));
  }

  /** The client certificate, for `connect({ nodes, tls })`; undefined if the cluster does not use TLS. */
  get tls(): Tls | undefined {
    return this.credentials.tls;
  }

  get name(): string {
    return this.#cluster.topology.name;
  }

  /** The current addresses and process state of each node. Read this again after a restart, which changes the pid. */
  get nodes(): readonly ClusterNode[] {
    // Zones come from the cluster file, because they can change while a node runs.
    const zones = new Map(this.#cluster.topology.nodes.map(({ id, zone }) => [id, zone]));
    return [...this.#children.values()].map(({ node, pid, folder, exit }) => ({
      id: node.id,
      ...(zones.get(node.id) === undefined ? {} : { zone: zones.get(node.id) }),
      address: clientAddress(node),
      http: node.http,
      pid,
      folder,
      running: exit === undefined,
    }));
  }

  /** The gRPC host:port of every node, for {@link connect} and for clients in other languages. */
  get addresses(): readonly string[] {
    return this.#cluster.topology.nodes.map(clientAddress);
  }

  /**
   * Connects a client, by default to all nodes and with the cluster's credentials. {@link stop} closes the client.
   *
   * @throws FulcrumError `INVALID_ARGUMENT` if an option is invalid; `UNAVAILABLE` if no node can be reached.
   */
  async connect(options: ConnectOptions = {}): Promise<Client> {
    const tls = options.tls ?? this.tls;
    const client = await this.openClient({ ...this.credentials, nodes: this.addresses, ...options, tls });
    this.#clients.add(client);
    return client;
  }

  /** Hook that opens a client, so that a subclass can route its connections through proxies. */
  protected openClient(options: ConnectOptions): Promise<Client> {
    return connect(options);
  }

  /** Returns a shared admin client for node status, policy, membership and users. {@link stop} closes it. */
  admin(): Promise<Admin> {
    // Dial the nodes directly: their client addresses may be proxies with an injected fault.
    const nodes = this.#cluster.topology.nodes.map(({ address }) => address);
    this.#admin ??= connectAdmin({ ...this.credentials, nodes });
    return this.#admin;
  }

  /** Changes the cluster's policy. Resolves once the policy is in effect; rejects if the cluster refuses it. */
  async changePolicy(policy: Policy, options: ChangePolicyOptions = {}): Promise<PolicyStep> {
    return (await this.admin()).changePolicy(policy, options);
  }

  /** Returns the acknowledged writes that conflict resolution discarded after a partition, from all nodes. */
  async conflicts(options: ConflictsOptions = {}): Promise<ConflictLedger> {
    return (await this.admin()).conflicts(options);
  }

  /**
   * Kills a node, or all nodes of a zone, with SIGKILL to simulate a crash. Resolves once they have exited.
   *
   * @throws FulcrumError `INVALID_ARGUMENT` if the node is unknown or the cluster has been stopped.
   */
  async kill(nodeOrZone: string): Promise<void> {
    await allFinished(this.#select(nodeOrZone).map(killAndWait));
  }

  /** Starts a new node and rebalances keys onto it. Resolves with the node's ID when rebalancing is complete. */
  async add({ zone, ...options }: AddNodeOptions = {}): Promise<string> {
    const grown = await this.#editClusterFile(async (topology) => {
      const [grpc, http] = (await randomFreePorts(2)) as [number, number];
      const id = nextId({ ...topology, nodes: [...topology.nodes, ...this.#removedNodes] });
      return this.wired(withNewNode(topology, { grpc, http }, id, zone).topology);
    });
    const node = grown.nodes.at(-1)!;
    await this.#start(node, 'listening');
    await this.#changeMembership(toAddNodeChange(node), options);
    await awaitLinks(this.#cluster.topology.nodes);
    return node.id;
  }

  /** The current contents of the cluster file. */
  protected get topology(): Topology {
    return this.#cluster.topology;
  }

  /** Hook called on every membership change, so that a subclass can route the links between nodes through proxies. */
  protected wired(topology: Topology): Promise<Topology> {
    return Promise.resolve(topology);
  }

  /**
   * Decommissions a node: moves its keys to the other nodes and waits for it to exit. Its data folder is not deleted.
   *
   * @throws FulcrumError `INVALID_ARGUMENT` if the node is unknown or the cluster has been stopped.
   */
  async remove(id: string, options: ChangeMembersOptions = {}): Promise<void> {
    const child = this.#child(id);
    await this.#changeMembership({ kind: 'remove', node: id }, options);
    this.#removedNodes.push(child.node);
    // A removed node exits on its own, unless it missed the membership change.
    if (!(await waitUntil(() => Promise.resolve(child.exit !== undefined), LEAVE_TIMEOUT_MS))) await stopProcess(child);
    this.#children.delete(id);
  }

  /** Changes the replication factor. Resolves when rebalancing is complete. */
  async changeReplicas(replicas: number, options: ChangeMembersOptions = {}): Promise<void> {
    await this.#changeMembership({ kind: 'replicas', replicas }, options);
  }

  /** Assigns nodes to zones, such as `{ n1: 'eu', n2: 'us', n3: 'ap' }`. Resolves when rebalancing is complete. */
  async changeZones(zones: Zones, options: ChangeMembersOptions = {}): Promise<void> {
    await this.#changeMembership({ kind: 'zones', zones }, options);
  }

  /**
   * Simulates a disk replacement: kills the node, deletes its data and restarts it. Resolves once the node has
   * recovered its data from the other replicas.
   *
   * @throws FulcrumError `UNAVAILABLE` if some keys would have no majority without this node. No data is deleted in
   * that case.
   */
  async replace(id: string): Promise<void> {
    const { folder } = this.#child(id);
    await (await this.admin()).checkReplaceable(id);
    await this.kill(id);
    await rm(folder, { recursive: true, force: true });
    await this.restart(id);
  }

  async #changeMembership(change: MemberChange, options: ChangeMembersOptions): Promise<void> {
    const { replicas } = await (await this.admin()).changeMembers(change, options);
    await this.#editClusterFile((topology) => this.wired(topologyAfter(topology, change, replicas)));
  }

  /** Edits the cluster file. Edits are serialized so that concurrent changes do not overwrite each other. */
  #editClusterFile(edit: (topology: Topology) => Topology | Promise<Topology>): Promise<Topology> {
    const write = async (): Promise<Topology> => {
      this.#cluster = await writeClusterFile(this.file, await edit(this.#cluster.topology));
      return this.#cluster.topology;
    };
    this.#lastClusterFileEdit = this.#lastClusterFileEdit?.then(write, write) ?? write();
    return this.#lastClusterFileEdit;
  }

  /**
   * Restarts a node with its existing data, stopping it first if it is running. Resolves once the node is ready and its
   * peers have reconnected (or have had 10 s to do so). Concurrent restarts of one node run in sequence. The nodes of
   * a zone restart together.
   *
   * @throws FulcrumError `INVALID_ARGUMENT` if the node is unknown; `UNAVAILABLE`, with the end of the node's log, if
   * it fails to start.
   */
  async restart(nodeOrZone: string): Promise<void> {
    await this.startAgain(nodeOrZone, 'ready');
    await awaitLinks(this.#cluster.topology.nodes);
  }

  protected async startAgain(nodeOrZone: string, until: StartupStage): Promise<void> {
    await allFinished(this.#select(nodeOrZone).map(({ node }) => this.#queueStart(node.id, until)));
  }

  #queueStart(id: string, until: StartupStage): Promise<void> {
    const start = (): Promise<void> => this.#startAgain(id, until);
    const started = (this.#lastStartByNode.get(id) ?? Promise.resolve()).then(start, start);
    this.#lastStartByNode.set(id, started);
    return started;
  }

  async #startAgain(id: string, until: StartupStage): Promise<void> {
    const running = this.#child(id);
    if (running.exit === undefined) await stopProcess(running);
    // Look the node up again: `#child` throws if the cluster was stopped in the meantime.
    await this.#start(this.#child(id).node, until);
  }

  async #start(node: NodeTopology, until: StartupStage): Promise<void> {
    for (let attempt = 1; ; attempt += 1) {
      const child = spawnNode(this.#cluster, node, { withParent: true });
      this.#children.set(node.id, child);
      this.#cleanup.watch(child);
      const problem = await awaitReady(child, START_TIMEOUT_MS, until);
      if (problem === undefined) return;
      await killAndWait(child);
      // Retry a port conflict: another program may have bound the port briefly while the node was down.
      const clash = problem.exit?.code === NODE_EXIT.portTaken;
      if (!clash || attempt === PORT_ATTEMPTS || this.#stopped !== undefined) throw startupError(problem.message);
    }
  }

  /**
   * Pauses a node or zone with SIGSTOP: its connections stay open, but it does not respond. Resolves once it is paused.
   *
   * @throws FulcrumError `INVALID_ARGUMENT` if the node is unknown or not running.
   */
  async pause(nodeOrZone: string): Promise<void> {
    await allFinished(this.#selectRunningNodes(nodeOrZone).map(({ pid, folder }) => pauseProcess(pid, folder)));
  }

  /**
   * Resumes a paused or stuttering node or zone. Resolves once it runs; its peers may take a moment to notice.
   *
   * @throws FulcrumError `INVALID_ARGUMENT` if the node is unknown or not running.
   */
  async resume(nodeOrZone: string): Promise<void> {
    await allFinished(this.#selectRunningNodes(nodeOrZone).map(({ pid, folder }) => resumeProcess(pid, folder)));
  }

  /** Closes the clients, stops every node and deletes the data folder if it is temporary. Safe to call twice. */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #stop(): Promise<void> {
    await Promise.allSettled([...this.#clients].map((client) => client.close()));
    (await this.#admin)?.close();
    await Promise.all([...this.#children.values()].map(stopProcess));
    await this.#cleanup.finish();
  }

  #child(id: string): NodeChild {
    const child = this.#children.get(nodeNamed(this.#cluster.topology, id).id);
    if (child === undefined || this.#stopped !== undefined) {
      throw invalidArgument(`Cluster ${this.name} has been stopped.`);
    }
    return child;
  }

  #select(nodeOrZone: string): NodeChild[] {
    return selectNodes(this.#cluster.topology.nodes, nodeOrZone).map(({ id }) => this.#child(id));
  }

  /** Returns the selected nodes that are running. Throws INVALID_ARGUMENT if there are none. */
  #selectRunningNodes(nodeOrZone: string): NodeChild[] {
    const running = this.#select(nodeOrZone).filter(({ exit }) => exit === undefined);
    if (running.length > 0) return running;
    const kind = this.#children.has(nodeOrZone) ? 'Node' : 'Zone';
    throw invalidArgument(`${kind} ${nodeOrZone} is not running; start it again with restart('${nodeOrZone}').`);
  }
}
