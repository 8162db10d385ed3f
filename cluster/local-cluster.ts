/** A running cluster of node processes on loopback, held by the process that started it. */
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
  type Policy,
  type PolicyStep,
} from '../src/index.js';
import type { Credentials, Tls } from '../src/ports/tls.js';
import { awaitLinks, awaitReady, START_TIMEOUT_MS, type Awaited } from './processes/readiness.js';
import { writeClusterFile, type ClusterFile } from '../src/adapters/cluster-file/cluster-file.js';
import { PORT_ATTEMPTS, startFailure, type StartedCluster } from './processes/start-nodes.js';
import type { Janitor } from './processes/janitor.js';
import { NODE_EXIT } from './processes/node-exit.js';
import { spawnNode, type NodeChild } from './processes/node-child.js';
import { pauseProcess, resumeProcess, endNow, stopProcess } from './processes/signals.js';
import { waitUntil } from './processes/wait.js';
import { randomFreePorts } from './processes/ports.js';
import { nextId, topologyAfter, withNewNode } from './planned-topology.js';
import {
  clientAddress,
  memberAddress,
  nodeNamed,
  type NodeTopology,
  type Topology,
} from '../src/core/cluster-file/topology.js';

/** Time for a node to finish what it has under way once others have its keys. */
const LEAVE_TIMEOUT_MS = 10_000;

export interface ClusterNode {
  readonly id: string;
  /** host:port at which clients reach the gRPC server. */
  readonly address: string;
  /** host:port of /healthz, /readyz and /metrics. */
  readonly http: string;
  /** The running process, or the last one. */
  readonly pid: number;
  /** Absolute; holds the data and node.log. */
  readonly folder: string;
  readonly running: boolean;
}

/** What a cluster is made of once its processes run. */
export interface Launched extends StartedCluster {
  readonly janitor: Janitor;
  /** What clients show. */
  readonly credentials: Credentials;
}

export class LocalCluster implements AsyncDisposable {
  /** cluster.json of this cluster: what the command takes as --cluster. */
  readonly file: string;
  #cluster: ClusterFile;
  readonly #janitor: Janitor;
  /** What clients show to the nodes. */
  readonly credentials: Credentials;
  readonly #children: Map<string, NodeChild>;
  readonly #clients = new Set<Client>();
  /** Each node's start that is under way, or was the last. Two processes would fight for the folder. */
  readonly #starts = new Map<string, Promise<void>>();
  /** Removed nodes keep their folders, so a new node must not take one of their names. */
  readonly #removed: NodeTopology[] = [];
  #rewritten: Promise<Topology> | undefined;
  #admin: Promise<Admin> | undefined;
  #stopped: Promise<void> | undefined;

  /** Made by {@link startCluster}. */
  constructor({ cluster, children, janitor, credentials }: Launched) {
    this.file = cluster.file;
    this.#cluster = cluster;
    this.#janitor = janitor;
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

  /** The nodes as they are at this moment: a restarted one has another pid. */
  get nodes(): readonly ClusterNode[] {
    return [...this.#children.values()].map(({ node, pid, folder, exit }) => ({
      id: node.id,
      address: clientAddress(node),
      http: node.http,
      pid,
      folder,
      running: exit === undefined,
    }));
  }

  /** host:port of every node, for {@link connect} and for clients in other languages. */
  get addresses(): readonly string[] {
    return this.#cluster.topology.nodes.map(clientAddress);
  }

  /** A client of this cluster, by default of all of its nodes; closed by {@link stop} if it is still open then. */
  async connect(options: ConnectOptions = {}): Promise<Client> {
    const tls = options.tls ?? this.tls;
    const client = await connect({ ...this.credentials, nodes: this.addresses, ...options, tls });
    this.#clients.add(client);
    return client;
  }

  /** For operators: what the nodes say of themselves, the policy, the conflict ledger. Closed by {@link stop}. */
  admin(): Promise<Admin> {
    // The nodes themselves: what clients are given may be a proxy that is cut.
    const nodes = this.#cluster.topology.nodes.map(({ address }) => address);
    this.#admin ??= connectAdmin({ ...this.credentials, nodes });
    return this.#admin;
  }

  /** Changes the policy of the running cluster; resolves once it holds, rejects where it is refused. */
  async changePolicy(policy: Policy, options: ChangePolicyOptions = {}): Promise<PolicyStep> {
    return (await this.admin()).changePolicy(policy, options);
  }

  /** Acknowledged writes that the merge after a partition discarded, as all nodes know them. */
  async conflicts(options: ConflictsOptions = {}): Promise<ConflictLedger> {
    return (await this.admin()).conflicts(options);
  }

  /** SIGKILL: the process gets no chance to do anything. Resolves once it is gone. */
  async kill(id: string): Promise<void> {
    await endNow(this.#child(id));
  }

  /** Starts one more node, and resolves with its name once it has its share of the keys. */
  async add(options: ChangeMembersOptions = {}): Promise<string> {
    const grown = await this.#rewrite(async (topology) => {
      const [grpc, http] = (await randomFreePorts(2)) as [number, number];
      const id = nextId({ ...topology, nodes: [...topology.nodes, ...this.#removed] });
      return this.wired(withNewNode(topology, { grpc, http }, id).topology);
    });
    const node = grown.nodes.at(-1)!;
    await this.#start(node, 'listening');
    await this.#change({ kind: 'add', node: node.id, at: memberAddress(node) }, options);
    await awaitLinks(this.#cluster.topology.nodes);
    return node.id;
  }

  /** The topology as the cluster file has it now. */
  protected get topology(): Topology {
    return this.#cluster.topology;
  }

  /** Returns the topology with the routes between its nodes. Called for every membership change. */
  protected wired(topology: Topology): Promise<Topology> {
    return Promise.resolve(topology);
  }

  /** Moves the keys of a node to the others, and resolves once it has ended. Its folder stays until {@link stop}. */
  async remove(id: string, options: ChangeMembersOptions = {}): Promise<void> {
    const child = this.#child(id);
    await this.#change({ kind: 'remove', node: id }, options);
    this.#removed.push(child.node);
    // The node ends by itself, unless it could not hear that it may.
    if (!(await waitUntil(() => Promise.resolve(child.exit !== undefined), LEAVE_TIMEOUT_MS))) await stopProcess(child);
    this.#children.delete(id);
  }

  /** Changes how many nodes keep each key; resolves once they do. */
  async changeReplicas(replicas: number, options: ChangeMembersOptions = {}): Promise<void> {
    await this.#change({ kind: 'replicas', replicas }, options);
  }

  /**
   * The disk of a node is lost: a fresh one takes its place. Resolves once it has learnt what it has to know. Rejects with
   * UNAVAILABLE, nothing changed, where some keys have no majority without it.
   */
  async replace(id: string): Promise<void> {
    const { folder } = this.#child(id);
    await (await this.admin()).checkReplaceable(id);
    await this.kill(id);
    await rm(folder, { recursive: true, force: true });
    await this.restart(id);
  }

  async #change(change: MemberChange, options: ChangeMembersOptions): Promise<void> {
    const { replicas } = await (await this.admin()).changeMembers(change, options);
    await this.#rewrite((topology) => this.wired(topologyAfter(topology, change, replicas)));
  }

  /** Edits the cluster file after all edits before, so that changes which overlap lose nothing of each other. */
  #rewrite(edit: (topology: Topology) => Topology | Promise<Topology>): Promise<Topology> {
    const write = async (): Promise<Topology> => {
      this.#cluster = await writeClusterFile(this.file, await edit(this.#cluster.topology));
      return this.#cluster.topology;
    };
    this.#rewritten = this.#rewritten?.then(write, write) ?? write();
    return this.#rewritten;
  }

  /**
   * Starts the node again with its data, stopping it first where it still runs. Resolves once the others reach it.
   * Asked for again meanwhile, it does so again afterwards.
   */
  async restart(id: string): Promise<void> {
    await this.startAgain(id, 'ready');
    await awaitLinks(this.#cluster.topology.nodes);
  }

  protected startAgain(id: string, until: Awaited): Promise<void> {
    const start = (): Promise<void> => this.#startAgain(id, until);
    const started = (this.#starts.get(id) ?? Promise.resolve()).then(start, start);
    this.#starts.set(id, started);
    return started;
  }

  async #startAgain(id: string, until: Awaited): Promise<void> {
    const running = this.#child(id);
    if (running.exit === undefined) await stopProcess(running);
    // Nothing is started where the cluster was stopped meanwhile.
    await this.#start(this.#child(id).node, until);
  }

  async #start(node: NodeTopology, until: Awaited): Promise<void> {
    for (let attempt = 1; ; attempt += 1) {
      const child = spawnNode(this.#cluster, node, { withParent: true });
      this.#children.set(node.id, child);
      this.#janitor.watch(child);
      const problem = await awaitReady(child, START_TIMEOUT_MS, until);
      if (problem === undefined) return;
      await endNow(child);
      // Another program may have tried the port of a node that was down for a moment only.
      const clash = problem.exit?.code === NODE_EXIT.portTaken;
      if (!clash || attempt === PORT_ATTEMPTS || this.#stopped !== undefined) throw startFailure(problem.message);
    }
  }

  /** SIGSTOP: the process keeps its connections but answers nothing. Resolves once it stands still. */
  async pause(id: string): Promise<void> {
    await pauseProcess(this.#running(id).pid);
  }

  /** SIGCONT. Resolves once the process runs again; give it a moment to be heard by the others. */
  async resume(id: string): Promise<void> {
    await resumeProcess(this.#running(id).pid);
  }

  /** Closes the clients, stops every node and removes the temporary folder. May be called again. */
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
    await this.#janitor.finish();
  }

  #child(id: string): NodeChild {
    const child = this.#children.get(nodeNamed(this.#cluster.topology, id).id);
    if (child === undefined || this.#stopped !== undefined) {
      throw invalidArgument(`Cluster ${this.name} has been stopped.`);
    }
    return child;
  }

  #running(id: string): NodeChild {
    const child = this.#child(id);
    if (child.exit === undefined) return child;
    throw invalidArgument(`Node ${id} is not running; start it again with restart('${id}').`);
  }
}
